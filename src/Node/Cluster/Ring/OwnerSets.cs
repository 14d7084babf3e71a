using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Numbers a ring's distinct sets of owners. Strong keys with the same set lose their majority together. Immutable.</summary>
internal sealed class OwnerSets
{
    private readonly Ring _ring;
    private readonly int[] _byPartition;

    public OwnerSets(Ring ring)
    {
        _ring = ring;
        _byPartition = new int[ring.Document.Partitions.Length];
        var numbers = new Dictionary<string, int>();
        foreach (var (index, partition) in ring.Document.Partitions.Index())
        {
            var name = $"{NameOf(partition.Owners)}/{NameOf(partition.Next)}/{NameOf(partition.Survivors)}";
            numbers.TryAdd(name, numbers.Count);
            _byPartition[index] = numbers[name];
        }

        Count = numbers.Count;
    }

    public int Count { get; }

    /// <summary>The number of a token's set. It has no meaning in another ring.</summary>
    public int Of(Token token) => _byPartition[_ring.PartitionOf(token)];

    public int Of(ReadOnlyMemory<byte> key) => Count == 1 ? 0 : Of(Token.Of(key.Span));

    private static string NameOf(IEnumerable<int> members) => string.Join(',', members.Order());
}
