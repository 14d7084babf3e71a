using System.Collections.Immutable;

namespace AkkaKv.Protocol;

// Anti-entropy messages, with which two replicas find and repair differences. Lanes send them in chunks so that they do not delay client
// traffic (see LaneOutbox).

/// <summary>
/// An anti-entropy request for one partition that the receiver owns. The receiver may reject it with a <see cref="ReplicaRefusal"/>:
/// <see cref="RefusalReason.TreeNotReady"/>, <see cref="RefusalReason.NotComparable"/>, or <see cref="RefusalReason.StaleRing"/> if it does
/// not own the partition.
/// </summary>
/// <param name="Range">The partition.</param>
internal abstract record RepairRequest(RepairRange Range) : ReplicaRequest;

/// <summary>A partition, expressed as a range of Merkle tree leaves.</summary>
/// <param name="FromLeaf">The partition's first leaf.</param>
/// <param name="UntilLeaf">The first leaf after the partition.</param>
/// <param name="LeafBits">Binary logarithm of the number of leaves in the whole token space.</param>
internal readonly record struct RepairRange(uint FromLeaf, uint UntilLeaf, uint LeafBits);

/// <summary>
/// Requests Merkle tree hashes. The response is <see cref="TreeHashes"/>, with either the full hashes of the tree nodes or half of each
/// descendant's hash. One half almost always reveals a difference. If a tree node differs but all its descendants match on one half, the
/// sender requests the other half.
/// </summary>
/// <param name="Range">The partition.</param>
/// <param name="Level">The level of the nodes. Leaves are level 0; each level above has a quarter as many nodes.</param>
/// <param name="Nodes">Node indexes on that level, ascending. They must yield at most <see cref="MaximumHashes"/> hashes.</param>
/// <param name="Depth">How many levels to descend, at most <see cref="MaximumDepth"/>; 0 for the nodes' own hashes.</param>
/// <param name="IsUpperHalf">True for the upper 32 bits of the hashes, false for the lower; ignored for depth 0.</param>
internal sealed record TreeQuery(RepairRange Range, uint Level, ImmutableArray<uint> Nodes, uint Depth, bool IsUpperHalf)
    : RepairRequest(Range)
{
    /// <summary>The maximum number of half hashes in a response.</summary>
    public const int MaximumHashes = 8192;

    /// <summary>The largest allowed <see cref="Depth"/>.</summary>
    public const int MaximumDepth = 2;

    /// <summary>The largest allowed <see cref="SubleafBits"/>.</summary>
    internal const int MaximumSubleafBits = 8;

    /// <summary>
    /// For level 0, requests the full hashes of up to 2^n equal parts of each leaf instead of the leaf's own. The receiver may divide the
    /// leaves less finely or not at all, which the length of its response shows.
    /// </summary>
    internal uint SubleafBits { get; init; }

    /// <summary>
    /// Half hashes in the response for each node: both halves of its own hash, or one half for each of its 4 children or 16 grandchildren.
    /// </summary>
    public static int HashesPerNode(int depth) => depth switch { 0 => 2, 1 => 4, _ => 16 };
}

/// <summary>Requests the token and hash of every record in these leaves. The response is <see cref="LeafEntries"/>.</summary>
/// <param name="Range">The partition.</param>
/// <param name="Leaves">The leaves, ascending; at most <see cref="MaximumLeaves"/>.</param>
/// <param name="FromToken">The lowest token to include.</param>
/// <param name="Limit">The response ends after the token at which it reaches this many entries.</param>
internal sealed record LeafQuery(RepairRange Range, ImmutableArray<uint> Leaves, ulong FromToken, uint Limit) : RepairRequest(Range)
{
    /// <summary>The maximum number of leaves in a query.</summary>
    public const int MaximumLeaves = 1024;

    /// <summary>The largest allowed <see cref="Limit"/>.</summary>
    public const int MaximumLimit = 3000;

    /// <summary>
    /// If not 0, <see cref="Leaves"/> lists subleaves, of which each leaf has 2^n. Send it only to a node that has reported subleaves.
    /// </summary>
    internal uint SubleafBits { get; init; }
}

/// <summary>Requests records. The response is <see cref="ReplicaRows"/>, in ascending order.</summary>
/// <param name="Range">The partition.</param>
/// <param name="Tokens">The tokens of the requested records, ascending; at most <see cref="MaximumTokens"/>.</param>
/// <param name="After">Only rows after this row key; empty for all.</param>
/// <param name="LimitBytes">The response ends with the row that reaches this size.</param>
internal sealed record RecordQuery(RepairRange Range, ImmutableArray<ulong> Tokens, ReadOnlyMemory<byte> After, uint LimitBytes)
    : RepairRequest(Range)
{
    /// <summary>
    /// The sender's purge number for the partition. The receiver adopts it before reading, because the sender rejects records read under an
    /// older one.
    /// </summary>
    public ulong PurgeNumber { get; init; }

    /// <summary>The maximum number of tokens in a query.</summary>
    public const int MaximumTokens = 512;

    /// <summary>The largest allowed <see cref="LimitBytes"/>; a single row may be longer.</summary>
    public const int MaximumLimitBytes = 48 * 1024;
}

/// <summary>
/// Sends records that the receiver lacks; the receiver merges them with its own. The response is <see cref="ReplicaStored"/> when all are
/// durable.
/// </summary>
/// <param name="Range">The partition.</param>
/// <param name="Rows">The records; at most <see cref="MaximumRows"/>.</param>
internal sealed record RecordPush(RepairRange Range, ImmutableArray<ReplicaRow> Rows) : RepairRequest(Range)
{
    /// <summary>The lowest purge number of the partition under which any of the records was read.</summary>
    public ulong PurgeNumber { get; init; }

    /// <summary>The maximum number of rows in a push.</summary>
    public const int MaximumRows = 1024;
}

/// <summary>Offers records by their hashes. The response is <see cref="EntriesWanted"/>.</summary>
/// <param name="Range">The partition.</param>
/// <param name="Tokens">
/// The token of each record, ascending; at most <see cref="LeafQuery.MaximumLimit"/>, plus records that share the last token.
/// </param>
/// <param name="Hashes">The record's hash, for each token.</param>
internal sealed record EntryOffer(RepairRange Range, ImmutableArray<ulong> Tokens, ImmutableArray<ulong> Hashes) : RepairRequest(Range);

/// <summary>
/// Streams a partition, one page at a time, to a node that is becoming an owner. The response is <see cref="ReplicaRows"/>, in ascending
/// order. The receiver rejects the request with <see cref="RefusalReason.StaleRing"/> until it uses the ring that contains the move. From
/// then on it accepts only writes that are also sent to the new owner, so the new owner misses none.
/// </summary>
/// <param name="Range">The partition.</param>
/// <param name="After">Only rows after this row key; empty for all.</param>
/// <param name="LimitBytes">The response ends with the row that reaches this size; bounded as in <see cref="RecordQuery"/>.</param>
/// <param name="RingEpoch">The epoch of the ring in which the move began.</param>
internal sealed record TransferQuery(RepairRange Range, ReadOnlyMemory<byte> After, uint LimitBytes, long RingEpoch) : RepairRequest(Range)
{
    /// <summary>The sender's purge number for the partition; a receiver with an older one adopts it before it reads.</summary>
    public ulong PurgeNumber { get; init; }
}

/// <summary>Half hashes from a Merkle tree.</summary>
/// <param name="Hashes">
/// In the order of the requested nodes or their descendants. For a node's own hash, the lower half precedes the upper half. The hash of an
/// empty node is 0.
/// </param>
internal sealed record TreeHashes(ImmutableArray<uint> Hashes) : ReplicaReply;

/// <summary>The tokens and hashes of the records in leaves.</summary>
/// <param name="Tokens">The token of each record, ascending.</param>
/// <param name="Hashes">The record's hash, for each token.</param>
/// <param name="IsEnd">True if the leaves hold no more records.</param>
/// <param name="NextToken">The token at which to continue; the response is complete for all tokens below it.</param>
internal sealed record LeafEntries(ImmutableArray<ulong> Tokens, ImmutableArray<ulong> Hashes, bool IsEnd, ulong NextToken) : ReplicaReply;

/// <summary>The offered records that the receiver lacks, or holds with another hash.</summary>
/// <param name="Tokens">The tokens of these records, ascending.</param>
internal sealed record EntriesWanted(ImmutableArray<ulong> Tokens) : ReplicaReply;
