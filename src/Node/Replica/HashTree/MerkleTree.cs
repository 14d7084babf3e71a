using System.Collections.Immutable;

namespace AkkaKv.Node;

/// <summary>
/// The Merkle tree over all of a node's records, used for anti-entropy. It XORs the leaves of the node's stores together, so nodes with the
/// same records have the same tree regardless of their store counts.
/// </summary>
/// <remarks>
/// <para>A tree node's hash is 0 if all of its children's hashes are 0. Otherwise it is the XxHash3 of its children's hashes, each as 8
/// little-endian bytes. A write changes only a leaf and marks the leaf's block as dirty. A block's hash is computed on demand and cached
/// until one of its leaves changes. All other hashes are computed per request, which is cheap: a partition of 4,096 leaves has 16
/// blocks.</para>
/// <para>A partition is a range of leaves. A replica compares only the ranges of its own partitions, so the fallback copies that it holds
/// for other replicas do not matter.</para>
/// <para>Thread-safe.</para>
/// </remarks>
/// <param name="stores">The leaves of each store. All have the same shape.</param>
internal sealed class MerkleTree(ImmutableArray<LeafTable> stores)
{
    private readonly Lock _gate = new();
    private readonly ulong[] _blocks = new ulong[stores[0].Shape.Blocks];
    private readonly bool[] _known = new bool[stores[0].Shape.Blocks];

    /// <summary>How the token space is divided into leaves.</summary>
    public LeafShape Shape { get; } = stores[0].Shape;

    /// <summary>False if no leaf is divided, because some store has no subleaves.</summary>
    public bool HasSubleaves => stores.All(store => store.SubleafCount > 0);

    /// <summary>The subleaves of some leaves, in order. All are divided as finely as the coarsest, which may be not at all.</summary>
    /// <param name="leaves">The leaves.</param>
    /// <param name="limit">The most subleaves to return for each leaf, a power of two.</param>
    public ulong[] SubleavesOf(ImmutableArray<uint> leaves, int limit)
    {
        var parts = leaves.Index().SelectMany(leaf => stores.Select(store => (leaf.Index, Hashes: store.SubleavesOf((int)leaf.Item))))
            .ToList();
        var each = parts.Select(part => part.Hashes.Length).Append(limit).Min();
        var sums = new ulong[leaves.Length * each];
        foreach (var (index, hashes) in parts)
        {
            var folded = Subleaves.Fold(hashes, each);
            for (var subleaf = 0; subleaf < each; subleaf++) sums[index * each + subleaf] ^= folded[subleaf];
        }

        return sums;
    }

    /// <summary>True if all leaves in a range are known to be correct. False while any of them is waiting to be rebuilt.</summary>
    public bool IsWhole(LeafRange range)
    {
        for (var block = range.From / Shape.BlockLeaves; block <= (range.Until - 1) / Shape.BlockLeaves; block++)
        {
            foreach (var store in stores)
            {
                if (store.IsDoubtful(block)) return false;
            }
        }

        return true;
    }

    /// <summary>The hash of a tree node.</summary>
    /// <param name="level">The node's level: 0 for leaves, at most <see cref="LeafShape.TopLevel"/>.</param>
    /// <param name="node">The node's number on its level.</param>
    public ulong HashOf(int level, int node)
    {
        if (level == Shape.BlockLevel) return BlockHash(node);
        if (level < Shape.BlockLevel) return HashOfLeaves(level, node);
        Span<ulong> children = stackalloc ulong[LeafShape.FanOut];
        for (var child = 0; child < children.Length; child++) children[child] = HashOf(level - 1, node * LeafShape.FanOut + child);
        return MerkleHash.Combine(children);
    }

    private ulong BlockHash(int block)
    {
        lock (_gate)
        {
            var changed = !_known[block];
            foreach (var store in stores) changed |= store.TakeChanged(block);
            if (changed) _blocks[block] = HashOfLeaves(Shape.BlockLevel, block);
            _known[block] = true;
            return _blocks[block];
        }
    }

    private ulong HashOfLeaves(int level, int node)
    {
        Span<ulong> hashes = stackalloc ulong[Shape.BlockLeaves];
        hashes = hashes[..(1 << (2 * level))];
        hashes.Clear();
        foreach (var store in stores) store.AddTo(node * hashes.Length, hashes);
        return MerkleHash.Fold(hashes);
    }
}
