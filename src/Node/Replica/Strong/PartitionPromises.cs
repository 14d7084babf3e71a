using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The floors that this node has raised on all owners of a partition (<see cref="PartitionPreparer"/>). No other process may propose with
/// the ballot of such a floor.
/// </summary>
/// <remarks>
/// A node's coordinators share one instance, or they would keep preempting each other. This requires that each key has only one of them.
/// Thread-safe. There is at most one entry per partition.
/// </remarks>
internal sealed class PartitionPromises
{
    private readonly Lock _gate = new();
    private volatile TokenMap<ulong> _rounds = TokenMap<ulong>.Of(0);

    /// <summary>The round to which this node has raised a token's floor; 0 if it has not.</summary>
    public ulong RoundOf(Token token) => _rounds.ValueOf(token);

    public void Add(TokenRange partition, ulong round)
    {
        lock (_gate) _rounds = _rounds.With(partition, earlier => Math.Max(earlier, round));
    }

    public void Clear()
    {
        lock (_gate) _rounds = TokenMap<ulong>.Of(0);
    }
}
