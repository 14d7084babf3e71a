namespace AkkaKv.Cluster.Tests;

/// <summary>Gives the nodes of a fault test different numbers of event loops, and changes them at each restart.</summary>
/// <remarks>
/// A node cannot have more loops than stores, and its first start fixes the number of stores. Each sequence therefore begins with its
/// highest count. <c>AKKAKV_TEST_LOOPS=n</c> uses one count throughout.
/// </remarks>
internal sealed class LoopCounts
{
    private static readonly int[][] Sequences = [[1], [2, 1], [4, 1, 2], [4, 2, 4, 1]];

    private readonly Dictionary<int, int> _starts = [];

    /// <summary>The count of a node's latest start.</summary>
    public int Of(int node)
    {
        var sequence = Sequences[node % Sequences.Length];
        return TestSize.Number("AKKAKV_TEST_LOOPS", sequence[(_starts[node] - 1) % sequence.Length]);
    }

    /// <summary>Appends the count for a node's next start to its configuration file, where it overrides the earlier ones.</summary>
    public void PrepareStart(int node, string file)
    {
        _starts[node] = _starts.GetValueOrDefault(node) + 1;
        File.AppendAllText(file, $"\nakkakv.loops = {Of(node)}\n");
    }
}
