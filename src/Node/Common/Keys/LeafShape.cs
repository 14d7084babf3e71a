using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// How the Merkle tree divides the token space. Node i on level n covers the 4^n leaves starting at i * 4^n. The nodes on
/// <see cref="BlockLevel"/> are called blocks. Their hashes are cached, and leaves are marked as doubtful (possibly wrong) and verified one
/// block at a time.
/// </summary>
/// <remarks>
/// The fan-out is four. With more, an exchange that finds many differences transfers more hashes; with two, it transfers nearly as many and
/// needs twice the round trips. Where few nodes differ, an exchange requests two levels at once, so it finds a single difference in a
/// partition of 4,096 leaves with four hash requests.
/// </remarks>
/// <param name="LeafBits">The base-2 logarithm of the number of leaves, in a stored tree from 0 to <see cref="SliceBits"/>.</param>
internal readonly record struct LeafShape(int LeafBits)
{
    /// <summary>The number of leading token bits that select a leaf of the largest tree. Commit log notes store at least these.</summary>
    public const int SliceBits = 20;

    public const int FanOut = MerkleHash.FanOut;

    private const int FanOutBits = 2;
    private const int MaximumBlockLevels = 4;
    private const int MaximumSegmentBits = 16;

    public int Leaves => 1 << LeafBits;

    /// <summary>The level whose nodes are the blocks.</summary>
    public int BlockLevel => Math.Min(MaximumBlockLevels, LeafBits / FanOutBits);

    public int BlockLeaves => 1 << (BlockLevel * FanOutBits);

    public int Blocks => Leaves / BlockLeaves;

    /// <summary>The number of segments, the units that are divided into subleaves. One is as large as the smallest partition.</summary>
    public int Segments => 1 << Math.Min(LeafBits, MaximumSegmentBits);

    public int SegmentLeaves => 1 << Math.Max(0, LeafBits - MaximumSegmentBits);

    public int TopLevel => LeafBits / FanOutBits;

    /// <summary>The number of nodes on a level.</summary>
    public int NodesOf(int level) => Leaves >> (level * FanOutBits);

    public int LeafOf(Token token) => LeafBits == 0 ? 0 : (int)(token.Value >> (64 - LeafBits));

    /// <summary>The shape whose leaves are this shape's subleaves, if each leaf has 2^<paramref name="bits"/> of them.</summary>
    public LeafShape Divided(int bits) => new(LeafBits + bits);

    /// <summary>The first token of a leaf; null past the last leaf.</summary>
    public Token? StartOf(int leaf) => leaf >= Leaves ? null : new Token(LeafBits == 0 ? 0 : (ulong)leaf << (64 - LeafBits));

    /// <summary>The leaves of a partition. Throws <see cref="ArgumentException"/> if there are more partitions than leaves.</summary>
    public LeafRange RangeOf(int partition, int partitions)
    {
        if (partitions > Leaves)
            throw new ArgumentException($"{Leaves} Merkle tree leaves are too few for {partitions} partitions.", nameof(partitions));
        var each = Leaves / partitions;
        return new LeafRange(partition * each, (partition + 1) * each);
    }

    /// <summary>A range of leaves in the form that messages between nodes use.</summary>
    public RepairRange RepairRangeOf(LeafRange leaves) => new((uint)leaves.From, (uint)leaves.Until, (uint)LeafBits);

    public RepairRange RepairRangeOf(int partition, int partitions) => RepairRangeOf(RangeOf(partition, partitions));

    /// <summary>The highest nodes that cover exactly a range: one node, or two if the range's size is not a power of four.</summary>
    public static (int Level, uint[] Nodes) TopOf(LeafRange range)
    {
        var level = System.Numerics.BitOperations.Log2((uint)range.Count) / FanOutBits;
        var first = range.From >> (level * FanOutBits);
        return (level, [.. Enumerable.Range(first, range.Count >> (level * FanOutBits)).Select(node => (uint)node)]);
    }

    /// <summary>The row keys that a range of leaves covers; the end is exclusive.</summary>
    public (byte[] From, byte[] Until) RowsOf(LeafRange range) =>
        (RowKey.First(StartOf(range.From)!.Value), StartOf(range.Until) is { } end ? RowKey.First(end) : RowKey.End);
}

/// <summary>A range of adjacent leaves.</summary>
/// <param name="From">The first leaf.</param>
/// <param name="Until">The end, exclusive.</param>
internal readonly record struct LeafRange(int From, int Until)
{
    public int Count => Until - From;

    public bool Contains(int leaf) => leaf >= From && leaf < Until;
}
