using System.Collections.Immutable;

namespace AkkaKv.Protocol;

// Messages of a purge, which removes the tombstones and expired records that all owners of a partition hold identically. Lanes treat them like
// anti-entropy messages, and they name the partition in the same way, by its leaves.

/// <summary>Identifies the purge to which a command belongs.</summary>
/// <param name="Number">The partition's purge number once the purge has begun.</param>
/// <param name="Id">
/// A random id, because two purges may choose the same number. 0 only before any member has raised its number (<see cref="PurgeList"/>).
/// </param>
/// <param name="RingEpoch">The epoch of the ring that the purging node uses.</param>
/// <param name="RingDigest">A digest of that ring's members and the partition's owners. A receiver with a different digest refuses.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public readonly record struct PurgeTicket(ulong Number, ulong Id, long RingEpoch, ulong RingDigest);

/// <summary>
/// A command of a purge. The receiver refuses with a <see cref="ReplicaRefusal"/>: <see cref="RefusalReason.StalePurge"/>, with its own number, if
/// another purge has raised that as high already; <see cref="RefusalReason.StaleRing"/> if its ring has other members or owners.
/// </summary>
/// <param name="Range">The partition.</param>
/// <param name="Ticket">The purge.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public abstract record PurgeRequest(RepairRange Range, PurgeTicket Ticket) : RepairRequest(Range);

/// <summary>
/// Asks a member, whether it is an owner or not, to raise the partition's purge number. Answered by <see cref="PurgeRaised"/> once the new number is
/// durable, and so is everything that the member accepted under older numbers.
/// </summary>
/// <param name="Range">The partition.</param>
/// <param name="Ticket">The purge.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record PurgeRaise(RepairRange Range, PurgeTicket Ticket) : PurgeRequest(Range, Ticket);

/// <summary>
/// Asks an owner for the hashes of the records that it could purge. Sent before the purge number is raised, with the id <see cref="BeforeRaising"/>,
/// and again afterwards. Answered by <see cref="LeafEntries"/>.
/// </summary>
/// <param name="Range">The partition.</param>
/// <param name="Ticket">The purge.</param>
/// <param name="FromToken">Lower tokens are left out.</param>
/// <param name="Limit">
/// The answer ends after the token with which it reaches so many entries, or earlier; at most <see cref="LeafQuery.MaximumLimit"/>.
/// </param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record PurgeList(RepairRange Range, PurgeTicket Ticket, ulong FromToken, uint Limit) : PurgeRequest(Range, Ticket)
{
    /// <summary>The id to use while no member has raised its purge number.</summary>
    public const ulong BeforeRaising = 0;
}

/// <summary>
/// Tells an owner to delete records for good. The owner deletes each one only if it still has the given hash, and all its versions are deleted or
/// expired. Answered by <see cref="PurgeRemoved"/> once that is durable.
/// </summary>
/// <param name="Range">The partition.</param>
/// <param name="Ticket">The purge.</param>
/// <param name="Tokens">The token of each record, ascending; at most <see cref="MaximumRecords"/>.</param>
/// <param name="Hashes">The record's hash, for each token.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record PurgeRemove(RepairRange Range, PurgeTicket Ticket, ImmutableArray<ulong> Tokens, ImmutableArray<ulong> Hashes)
    : PurgeRequest(Range, Ticket)
{
    /// <summary>Most records of a command.</summary>
    public const int MaximumRecords = 1024;
}

/// <summary>
/// Tells an owner to prune records that all owners hold identically. It removes the vector entries of closed actors, also from all records that it
/// receives from then on, and the list of repeated writes. Answered by <see cref="PurgeRemoved"/> once that is durable.
/// </summary>
/// <param name="Range">The partition.</param>
/// <param name="Ticket">The purge.</param>
/// <param name="Keys">The keys to prune; at most <see cref="MaximumKeys"/>.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record PurgePrune(RepairRange Range, PurgeTicket Ticket, ImmutableArray<PrunedKey> Keys) : PurgeRequest(Range, Ticket)
{
    /// <summary>Most keys of a command.</summary>
    public const int MaximumKeys = 64;
}

/// <summary>The vector entries to prune from one key.</summary>
/// <param name="Token">The key's token.</param>
/// <param name="Hash">The record's hash, the same on all owners.</param>
/// <param name="Actors">The actors whose entries are removed, ascending.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record PrunedKey(ulong Token, ulong Hash, ImmutableArray<VersionActor> Actors);

/// <summary>
/// Tells a member that the purge has ended: all owners have purged, or it was abandoned before any did. Answered by <see cref="ReplicaStored"/>.
/// </summary>
/// <param name="Range">The partition.</param>
/// <param name="Ticket">The purge.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record PurgeClose(RepairRange Range, PurgeTicket Ticket) : PurgeRequest(Range, Ticket);

/// <summary>
/// A new member asks for the purge numbers of all partitions before it accepts any record. Answered by <see cref="PurgeNumbers"/>, or refused with
/// <see cref="RefusalReason.StaleRing"/> by a member that has not persisted the new member's ring yet.
/// </summary>
/// <param name="Range">The whole token space, as one leaf.</param>
/// <param name="RingEpoch">The epoch of the ring that the new member has joined.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record PurgeNumbersQuery(RepairRange Range, long RingEpoch) : RepairRequest(Range);

/// <summary>The member has raised its purge number durably.</summary>
/// <param name="HoldsCopies">True if the member holds stray copies: records of the partition, which it does not own. They block the purge.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record PurgeRaised(bool HoldsCopies) : ReplicaReply;

/// <summary>The owner has purged or pruned records.</summary>
/// <param name="Count">How many; records that have changed in the meantime are skipped.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record PurgeRemoved(uint Count) : ReplicaReply;

/// <summary>The purge numbers of all partitions.</summary>
/// <param name="Encoded">The numbers, in the format in which nodes store them.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record PurgeNumbers(ReadOnlyMemory<byte> Encoded) : ReplicaReply;
