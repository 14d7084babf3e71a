using System.Buffers;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The Merkle tree nodes of one level that lie entirely within a token range. The CLI shares this file. Pure.</summary>
internal sealed class TreeNodes
{
    /// <summary>The most nodes that one <see cref="TreeQuery"/> can return.</summary>
    public const int Limit = TreeQuery.MaximumHashes / 2;

    private readonly (ulong First, ulong Last) _range;
    private readonly int _nodeBits;
    private readonly ulong[] _hashes;

    /// <param name="leafBits">The base-2 logarithm of the number of leaves.</param>
    /// <param name="range">An inclusive range.</param>
    /// <param name="nodeLimit">Selects the lowest level that has no more nodes in the range.</param>
    /// <param name="rows">The record hashes of all rows of the range, in any order.</param>
    public TreeNodes(int leafBits, (ulong First, ulong Last) range, int nodeLimit, IEnumerable<(Token Token, ulong Hash)> rows)
    {
        _range = range;
        var leafMask = ulong.MaxValue >> leafBits;
        var from = LeafOf(range.First) + ((range.First & leafMask) == 0 ? 0 : 1);
        var until = LeafOf(range.Last) + ((range.Last & leafMask) == leafMask ? 1 : 0);
        while ((until - from) >> (2 * Level) > nodeLimit) Level++;
        var nodeLeaves = 1 << (2 * Level);
        _nodeBits = 64 - leafBits + (2 * Level);
        First = (from + nodeLeaves - 1) / nodeLeaves;
        _hashes = new ulong[Math.Max(0, (until / nodeLeaves) - First)];

        var rented = ArrayPool<ulong>.Shared.Rent(_hashes.Length * nodeLeaves);
        var leaves = rented.AsSpan(0, _hashes.Length * nodeLeaves);
        leaves.Clear();
        foreach (var (token, hash) in rows)
        {
            var leaf = LeafOf(token.Value) - (First * nodeLeaves);
            if (leaf >= 0 && leaf < leaves.Length) leaves[leaf] ^= hash;
        }

        for (var node = 0; node < _hashes.Length; node++) _hashes[node] = MerkleHash.Fold(leaves.Slice(node * nodeLeaves, nodeLeaves));
        ArrayPool<ulong>.Shared.Return(rented);

        int LeafOf(ulong token) => leafBits == 0 ? 0 : (int)(token >> (64 - leafBits));
    }

    /// <summary>0 for leaves.</summary>
    public int Level { get; }

    /// <summary>The number of the first node on its level.</summary>
    public int First { get; }

    public int Count => _hashes.Length;

    /// <summary>The position of a token's node; outside 0 to <see cref="Count"/> if it has none here.</summary>
    public long IndexOf(Token token) => (long)((UInt128)token.Value >> _nodeBits) - First;

    /// <summary>The parts of the range in which replicas with these hashes may hold other rows, in order.</summary>
    /// <param name="others">One hash for each node. With any other number, the whole range differs.</param>
    public IEnumerable<(ulong First, ulong Last)> DifferencesFrom(ulong[] others)
    {
        UInt128 next = _range.First;
        for (var node = 0; node < Count && others.Length == Count; node++)
        {
            if (others[node] != _hashes[node]) continue;
            var start = (UInt128)(uint)(First + node) << _nodeBits;
            if (start > next) yield return ((ulong)next, (ulong)(start - 1));
            next = start + (UInt128.One << _nodeBits);
        }

        if (next <= _range.Last) yield return ((ulong)next, _range.Last);
    }
}
