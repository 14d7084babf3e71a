using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A member may hold a state of a key that watchers have not seen. The report is open until a read covers it.</summary>
internal sealed class ChangeReport(ReplicaId source, ReadOnlyMemory<byte> key, ulong hash)
{
    public ReplicaId Source => source;

    public ReadOnlyMemory<byte> Key => key;

    /// <summary>The hash of the member's record; 0 if unknown.</summary>
    public ulong Hash { get; set; } = hash;

    /// <summary>True once a read has failed to cover the report.</summary>
    public bool IsRetry { get; set; }

    /// <summary>True if a read has succeeded without the source, so that another is pointless while the source is unreachable.</summary>
    public bool NeedsSource { get; set; }

    /// <summary>The entry among the open positions of its <see cref="ChangeFeed"/>; null if no feed delivered the report.</summary>
    public LinkedListNode<long>? Position { get; init; }

    /// <summary>False if this node only suspects a change, because it may have missed one.</summary>
    public bool IsCommit => Position is not null;

    /// <summary>True while resume tokens must not pass this report.</summary>
    public bool IsHoldingPosition => Position?.List is not null;

    public void Close() => Position?.List?.Remove(Position);
}
