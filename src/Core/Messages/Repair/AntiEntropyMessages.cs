using System.Collections.Immutable;

namespace AkkaKv.Protocol;

// Messages by which two replicas find and repair differences. Lanes send them in pieces, so that they do not delay the messages that clients wait
// for (LaneOutbox).

/// <summary>
/// A request of an exchange between two replicas, about one partition that the receiver owns. The receiver refuses with a
/// <see cref="ReplicaRefusal"/>: <see cref="RefusalReason.TreeNotReady"/>, <see cref="RefusalReason.NotComparable"/>, or
/// <see cref="RefusalReason.StaleRing"/> if it does not own such a partition.
/// </summary>
/// <param name="Range">The partition.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public abstract record RepairRequest(RepairRange Range) : ReplicaRequest;

/// <summary>A partition, as a range of leaves of the hash tree.</summary>
/// <param name="FromLeaf">The partition's first leaf.</param>
/// <param name="UntilLeaf">The first leaf after the partition.</param>
/// <param name="LeafBits">Binary logarithm of the number of leaves in the whole token space.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public readonly record struct RepairRange(uint FromLeaf, uint UntilLeaf, uint LeafBits);

/// <summary>
/// Asks for hashes of the tree. Answered by <see cref="TreeHashes"/>: both halves of the nodes' own hashes, or one half of the hashes of their
/// descendants. One half nearly always shows a difference. If two nodes differ but all their descendants look equal by one half, the other half is
/// asked for.
/// </summary>
/// <param name="Range">The partition.</param>
/// <param name="Level">The level of the nodes. Leaves are level 0; each level above has a quarter as many nodes.</param>
/// <param name="Nodes">The nodes' numbers on that level, ascending; so many that at most <see cref="MaximumHashes"/> are answered.</param>
/// <param name="Depth">How many levels below the nodes the hashes are asked for; 0 for the nodes' own, at most <see cref="MaximumDepth"/>.</param>
/// <param name="IsUpperHalf">True for the upper 32 bits of the hashes, false for the lower; ignored for depth 0.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record TreeQuery(RepairRange Range, uint Level, ImmutableArray<uint> Nodes, uint Depth, bool IsUpperHalf) : RepairRequest(Range)
{
    /// <summary>Most half hashes in an answer.</summary>
    public const int MaximumHashes = 8192;

    /// <summary>Largest <see cref="Depth"/>.</summary>
    public const int MaximumDepth = 2;

    /// <summary>
    /// Half hashes in the answer for each node: both halves of its own hash, or one half for each of its 4 children or 16 grandchildren.
    /// </summary>
    public static int HashesPerNode(int depth) => depth switch { 0 => 2, 1 => 4, _ => 16 };
}

/// <summary>Asks for the token and hash of every record in these leaves. Answered by <see cref="LeafEntries"/>.</summary>
/// <param name="Range">The partition.</param>
/// <param name="Leaves">The leaves, ascending; at most <see cref="MaximumLeaves"/>.</param>
/// <param name="FromToken">Lower tokens are left out.</param>
/// <param name="Limit">The answer ends after the token with which it reaches so many entries.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record LeafQuery(RepairRange Range, ImmutableArray<uint> Leaves, ulong FromToken, uint Limit) : RepairRequest(Range)
{
    /// <summary>Most leaves of a query.</summary>
    public const int MaximumLeaves = 1024;

    /// <summary>Most entries that may be asked for.</summary>
    public const int MaximumLimit = 3000;
}

/// <summary>Asks for records. Answered by <see cref="ReplicaRows"/>, in ascending order.</summary>
/// <param name="Range">The partition.</param>
/// <param name="Tokens">The tokens whose records are asked for; ascending, at most <see cref="MaximumTokens"/>.</param>
/// <param name="After">Only rows after this row key; empty for all.</param>
/// <param name="LimitBytes">The answer ends with the row that reaches this size.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record RecordQuery(RepairRange Range, ImmutableArray<ulong> Tokens, ReadOnlyMemory<byte> After, uint LimitBytes)
    : RepairRequest(Range)
{
    /// <summary>
    /// The sender's purge number for the partition. The receiver adopts it before it reads, because the sender refuses records read under an older
    /// one.
    /// </summary>
    public ulong PurgeNumber { get; init; }

    /// <summary>Most tokens of a query.</summary>
    public const int MaximumTokens = 512;

    /// <summary>Largest <see cref="LimitBytes"/>; a single row may be longer.</summary>
    public const int MaximumLimitBytes = 48 * 1024;
}

/// <summary>
/// Sends records that the receiver lacks; the receiver merges them with its own. Answered by <see cref="ReplicaStored"/> when all are durable.
/// </summary>
/// <param name="Range">The partition.</param>
/// <param name="Rows">The records; at most <see cref="MaximumRows"/>.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record RecordPush(RepairRange Range, ImmutableArray<ReplicaRow> Rows) : RepairRequest(Range)
{
    /// <summary>The lowest purge number of the partition under which any of the records was read.</summary>
    public ulong PurgeNumber { get; init; }

    /// <summary>Most rows of a push.</summary>
    public const int MaximumRows = 1024;
}

/// <summary>Offers records by their hashes. Answered by <see cref="EntriesWanted"/>.</summary>
/// <param name="Range">The partition.</param>
/// <param name="Tokens">
/// The token of each record, ascending; at most <see cref="LeafQuery.MaximumLimit"/>, plus records that share the last token.
/// </param>
/// <param name="Hashes">The record's hash, for each token.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record EntryOffer(RepairRange Range, ImmutableArray<ulong> Tokens, ImmutableArray<ulong> Hashes) : RepairRequest(Range);

/// <summary>
/// Asks for all records of a partition, page by page, for a node that is becoming an owner. Answered by <see cref="ReplicaRows"/>, in ascending
/// order. The receiver refuses with <see cref="RefusalReason.StaleRing"/> until it uses the ring with the move. From then on it
/// accepts only writes that are sent to the new owner too, so that none is missing there.
/// </summary>
/// <param name="Range">The partition.</param>
/// <param name="After">Only rows after this row key; empty for all.</param>
/// <param name="LimitBytes">The answer ends with the row that reaches this size; bounded as in <see cref="RecordQuery"/>.</param>
/// <param name="RingEpoch">The epoch of the ring in which the move began.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record TransferQuery(RepairRange Range, ReadOnlyMemory<byte> After, uint LimitBytes, long RingEpoch) : RepairRequest(Range)
{
    /// <summary>The sender's purge number for the partition; a receiver with an older one adopts it before it reads.</summary>
    public ulong PurgeNumber { get; init; }
}

/// <summary>Half hashes of a hash tree.</summary>
/// <param name="Hashes">
/// In the order of the nodes asked for, or of the descendants of each. For nodes themselves, the lower half precedes the upper. The hash of an empty
/// node is 0.
/// </param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record TreeHashes(ImmutableArray<uint> Hashes) : ReplicaReply;

/// <summary>The tokens and hashes of the records in leaves.</summary>
/// <param name="Tokens">The token of each record, ascending.</param>
/// <param name="Hashes">The record's hash, for each token.</param>
/// <param name="IsEnd">True if the leaves hold no more records.</param>
/// <param name="NextToken">The token at which to continue; the answer is complete for all tokens below it.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record LeafEntries(ImmutableArray<ulong> Tokens, ImmutableArray<ulong> Hashes, bool IsEnd, ulong NextToken) : ReplicaReply;

/// <summary>The offered records that the receiver lacks, or holds with another hash.</summary>
/// <param name="Tokens">The tokens of these records, ascending.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record EntriesWanted(ImmutableArray<ulong> Tokens) : ReplicaReply;
