using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>The rows that a stream must contain. It may contain more. The numeric values are part of the wire format.</summary>
internal enum RowFilter
{
    All = 0,

    /// <summary>The records that hold the consensus state of a strong key.</summary>
    Registers = 1,

    /// <summary>No rows. The source only checks the request, and reports its purge number and register floor.</summary>
    None = 2,
}

/// <summary>Requests a partition's records from one of its owners, in row key order.</summary>
internal sealed record RowStreamRequest(RepairRange Partition)
{
    /// <summary>Large enough to amortize the cost of a frame, and small enough to stay in the CPU cache while it is processed.</summary>
    public const int MaximumFrameBytes = 256 * 1024;

    /// <summary>The limit for <see cref="Tokens"/>.</summary>
    public const int MaximumRanges = 4096;

    /// <summary>The first row key, to read only part of the partition; empty for no bound.</summary>
    public ReadOnlyMemory<byte> From { get; init; }

    /// <summary>The exclusive end, to read only part of the partition; empty for no bound.</summary>
    public ReadOnlyMemory<byte> Until { get; init; }

    /// <summary>The row key after which an interrupted stream resumes; empty to start at the beginning.</summary>
    public ReadOnlyMemory<byte> After { get; init; }

    public RowFilter Filter { get; init; }

    /// <summary>
    /// If true, together with <see cref="RowFilter.Registers"/>, the stream is a <em>listing</em>, whose records need only contain their
    /// ballots.
    /// </summary>
    public bool WantsOnlyBallots { get; init; }

    /// <summary>The tokens to read, as disjoint ranges in ascending order; empty for all.</summary>
    public ImmutableArray<TokenRange> Tokens { get; init; } = [];

    /// <summary>
    /// If set, together with <see cref="Tokens"/>, only recent rows are read (<see cref="IStorageEngine.ScanNewest"/>), and a removed row
    /// has an empty record.
    /// </summary>
    public int? NewestRuns { get; init; }

    /// <summary>
    /// If true, together with <see cref="Tokens"/>, only <see cref="IReplicaRows.ScanLastChanges"/> is read.
    /// </summary>
    public bool WantsLastChanges { get; init; }

    /// <summary>The share of each side's time that the stream uses.</summary>
    public WorkClass Work { get; init; }

    /// <summary>
    /// If set, the stream must contain every write that the source accepted before the ring with this epoch. The source rejects the request
    /// until its stores use that ring, and while it has lost rows of the partition. If null, the source sends whatever it has.
    /// </summary>
    public long? FenceEpoch { get; init; }

    /// <summary>
    /// If true, a request with a <see cref="FenceEpoch"/> is also served from an unverified disk, whose strong keys may be outdated.
    /// </summary>
    public bool AcceptsUnverified { get; init; }

    /// <summary>The receiver's purge number for the partition. A source with an older one adopts it before it reads.</summary>
    public ulong PurgeNumber { get; init; }

    /// <summary>A frame ends with the row that brings the bytes read to this size.</summary>
    public int FrameBytes { get; init; } = MaximumFrameBytes;

    /// <summary>The row keys that remain to be read. The end is exclusive.</summary>
    public (ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> Until) Bounds
    {
        get
        {
            var leaves = new LeafRange((int)Partition.FromLeaf, (int)Partition.UntilLeaf);
            (ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until) = new LeafShape((int)Partition.LeafBits).RowsOf(leaves);
            if (From.Span.SequenceCompareTo(from.Span) > 0) from = From;
            if (After.Span.SequenceCompareTo(from.Span) >= 0) from = RowKey.After(After.Span);
            if (!Until.IsEmpty && Until.Span.SequenceCompareTo(until.Span) < 0) until = Until;
            return (from, until);
        }
    }
}
