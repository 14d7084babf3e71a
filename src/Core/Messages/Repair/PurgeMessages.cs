using System.Collections.Immutable;

namespace AkkaKv.Protocol;

// Purge messages. A purge removes the tombstones and expired records that are identical on all owners of a partition. Lanes treat these
// like anti-entropy messages, and both identify a partition by its Merkle tree leaves.

/// <summary>Identifies the purge to which a command belongs.</summary>
/// <param name="Number">The partition's purge number once the purge has begun.</param>
/// <param name="Id">
/// A random ID, because two purges may choose the same number. 0 only before any member has raised its number (<see cref="PurgeList"/>).
/// </param>
/// <param name="RingEpoch">The epoch of the ring that the purging node uses.</param>
/// <param name="RingDigest">A digest of the partition's placement in that ring. A receiver with a different digest rejects.</param>
internal readonly record struct PurgeTicket(ulong Number, ulong Id, long RingEpoch, ulong RingDigest);

/// <summary>
/// A purge command. The receiver may reject it with a <see cref="ReplicaRefusal"/>: <see cref="RefusalReason.StalePurge"/>, with its own
/// number, if another purge has already reached this number, or <see cref="RefusalReason.StaleRing"/> if its ring has different members or
/// owners.
/// </summary>
/// <param name="Range">The partition.</param>
/// <param name="Ticket">The purge.</param>
internal abstract record PurgeRequest(RepairRange Range, PurgeTicket Ticket) : RepairRequest(Range);

/// <summary>
/// Asks a member, owner or not, to raise the partition's purge number. The member responds with <see cref="PurgeRaised"/> once the new
/// number and everything that it accepted under older numbers are durable.
/// </summary>
/// <param name="Range">The partition.</param>
/// <param name="Ticket">The purge.</param>
internal sealed record PurgeRaise(RepairRange Range, PurgeTicket Ticket) : PurgeRequest(Range, Ticket);

/// <summary>
/// Asks an owner for the hashes of its purgeable records. Sent before the purge number is raised, with the ID <see cref="BeforeRaising"/>,
/// and again afterward. The response is <see cref="LeafEntries"/>.
/// </summary>
/// <param name="Range">The partition.</param>
/// <param name="Ticket">The purge.</param>
/// <param name="FromToken">The lowest token to include.</param>
/// <param name="Limit">
/// The response ends no later than the token at which it reaches this many entries; at most <see cref="LeafQuery.MaximumLimit"/>.
/// </param>
internal sealed record PurgeList(RepairRange Range, PurgeTicket Ticket, ulong FromToken, uint Limit) : PurgeRequest(Range, Ticket)
{
    /// <summary>The ID to use while no member has raised its purge number.</summary>
    public const ulong BeforeRaising = 0;
}

/// <summary>
/// Tells an owner to delete records permanently. The owner deletes a record only if it still has the given hash and all its versions are
/// deleted or expired. It responds with <see cref="PurgeRemoved"/> once the result is durable.
/// </summary>
/// <param name="Range">The partition.</param>
/// <param name="Ticket">The purge.</param>
/// <param name="Tokens">The token of each record, ascending; at most <see cref="MaximumRecords"/>.</param>
/// <param name="Hashes">The record's hash, for each token.</param>
internal sealed record PurgeRemove(RepairRange Range, PurgeTicket Ticket, ImmutableArray<ulong> Tokens, ImmutableArray<ulong> Hashes)
    : PurgeRequest(Range, Ticket)
{
    /// <summary>The maximum number of records in a command.</summary>
    public const int MaximumRecords = 1024;
}

/// <summary>
/// Tells an owner to prune records that are identical on all owners. The owner removes the list of superseded retries and the vector
/// entries of retired actors, and strips those entries from any record that it receives later. It responds with <see cref="PurgeRemoved"/>
/// once the result is durable.
/// </summary>
/// <param name="Range">The partition.</param>
/// <param name="Ticket">The purge.</param>
/// <param name="Keys">The keys to prune; at most <see cref="MaximumKeys"/>.</param>
internal sealed record PurgePrune(RepairRange Range, PurgeTicket Ticket, ImmutableArray<PrunedKey> Keys) : PurgeRequest(Range, Ticket)
{
    /// <summary>The maximum number of keys in a command.</summary>
    public const int MaximumKeys = 64;
}

/// <summary>The vector entries to prune from one key.</summary>
/// <param name="Token">The key's token.</param>
/// <param name="Hash">The record's hash, the same on all owners.</param>
/// <param name="Actors">The actors whose entries are removed, ascending.</param>
internal sealed record PrunedKey(ulong Token, ulong Hash, ImmutableArray<VersionActor> Actors);

/// <summary>
/// Tells a member that the purge has ended: all owners have purged, or it was abandoned before any did. The response is
/// <see cref="ReplicaStored"/>.
/// </summary>
/// <param name="Range">The partition.</param>
/// <param name="Ticket">The purge.</param>
internal sealed record PurgeClose(RepairRange Range, PurgeTicket Ticket) : PurgeRequest(Range, Ticket)
{
    /// <summary>The members that had no stray copies. Their marks from before this purge are no longer needed.</summary>
    internal ImmutableArray<ReplicaId> Cleared { get; init; } = [];

    /// <summary>The highest <see cref="PurgeRaised.SurveyedTerm"/> that a member has reported.</summary>
    internal uint SurveyedTerm { get; init; }
}

/// <summary>
/// Requests the purge numbers of all partitions, which a new member needs before it accepts any record. The response is
/// <see cref="PurgeNumbers"/>, or <see cref="RefusalReason.StaleRing"/> from a member that has not yet persisted the new member's ring.
/// </summary>
/// <param name="Range">The whole token space, as one leaf.</param>
/// <param name="RingEpoch">The epoch of the ring that the new member has joined.</param>
internal sealed record PurgeNumbersQuery(RepairRange Range, long RingEpoch) : RepairRequest(Range);

/// <summary>The member has raised its purge number durably.</summary>
/// <param name="HoldsCopies">
/// True if the member holds records of the partition without owning it. Such stray copies block the purge.
/// </param>
internal sealed record PurgeRaised(bool HoldsCopies) : ReplicaReply
{
    /// <summary>The members to which the sender may have given records of the partition. They must raise the number too.</summary>
    internal ImmutableArray<ReplicaId> Holders { get; init; } = [];

    /// <summary>The latest mark term in which all members have reported their holdings of the partition; 0 for none.</summary>
    internal uint SurveyedTerm { get; init; }
}

/// <summary>
/// Asks a member in which partitions it has records or stray marks. The response is <see cref="HoldingsReport"/>, or
/// <see cref="RefusalReason.StaleRing"/> from a member whose stores do not enforce the term yet.
/// </summary>
/// <param name="Partitions">Partitions that the member does not own; at most <see cref="MaximumPartitions"/>.</param>
/// <param name="Term">The mark term of the sender's ring.</param>
internal sealed record HoldingsQuery(ImmutableArray<RepairRange> Partitions, uint Term) : RepairRequest(new RepairRange(0, 1, 0))
{
    public const int MaximumPartitions = 256;
}

/// <summary>The response to a <see cref="HoldingsQuery"/>.</summary>
/// <param name="Held">The indexes, in the query, of the partitions in which the member has records or stray marks.</param>
internal sealed record HoldingsReport(ImmutableArray<uint> Held) : ReplicaReply;

/// <summary>The owner has purged or pruned records.</summary>
/// <param name="Count">The number of records affected. Records that changed in the meantime are skipped.</param>
internal sealed record PurgeRemoved(uint Count) : ReplicaReply;

/// <summary>The purge numbers of all partitions.</summary>
/// <param name="Encoded">The numbers, in the format in which nodes store them.</param>
internal sealed record PurgeNumbers(ReadOnlyMemory<byte> Encoded) : ReplicaReply;
