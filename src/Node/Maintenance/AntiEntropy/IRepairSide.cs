using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One of the two nodes in an exchange. Both receive the same requests, but only the peer is remote.</summary>
internal interface IRepairSide
{
    /// <summary>
    /// Sends a request. Network and node failures are returned as a <see cref="ReplicaRefusal"/>; only cancellation throws.
    /// </summary>
    Task<ReplicaReply> AskAsync(RepairRequest request, CancellationToken cancellation);
}

/// <summary>The state of a partition's latest purge, as needed by an exchange.</summary>
/// <param name="Number">The purge number.</param>
/// <param name="IsOpen">True while owners are removing deleted records.</param>
/// <param name="ExpiredBy">
/// Versions that expired at or before this time (Unix milliseconds) count as deleted; null if the local clock is too skewed to tell.
/// </param>
internal readonly record struct PurgeView(ulong Number, bool IsOpen, long? ExpiredBy);

/// <summary>The local side of an exchange, which can also read individual records.</summary>
internal interface ILocalSide : IRepairSide
{
    /// <summary>True if this node divides some of its Merkle tree's leaves.</summary>
    bool HasSubleaves { get; }

    /// <summary>The state of the latest purge of a partition, as this node knows it.</summary>
    PurgeView PurgeOf(RepairRange range);

    /// <summary>Adopts another owner's register floor, left by a partition's purged strong keys. Durable when it returns.</summary>
    /// <exception cref="IOException">The floor cannot be written.</exception>
    void AdoptFloor(RepairRange range, RegisterFloor floor);

    /// <summary>Adopts a partition's purge number from another owner. Durable on return.</summary>
    void AdoptPurgeNumber(RepairRange range, ulong number);

    /// <summary>Reads the records for the row keys, in order. Missing records are null.</summary>
    /// <exception cref="RefusalException">A record cannot be read.</exception>
    Task<ImmutableArray<Record?>> ReadAsync(IReadOnlyList<ReadOnlyMemory<byte>> rowKeys, CancellationToken cancellation);
}

/// <summary>Aborts an exchange, a stream or a restore, because a replica has rejected a request.</summary>
internal sealed class RefusalException : Exception
{
    public RefusalException(ReplicaRefusal refusal)
        : base($"{refusal.Reason}: {refusal.Detail}") => Refusal = refusal;

    public ReplicaRefusal Refusal { get; }
}
