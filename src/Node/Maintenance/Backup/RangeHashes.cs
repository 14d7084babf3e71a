using System.Buffers;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The Merkle tree nodes that a replica would have if it held exactly the given rows. Where its own nodes match, its rows need not be read.
/// </summary>
/// <remarks>
/// The hashes are computed from the rows rather than taken from their source's tree, which may have changed since they were read.
/// </remarks>
internal sealed class RangeHashes
{
    /// <summary>The number of nodes to compare. With more, a concurrent write causes fewer rows to be read twice.</summary>
    private const int NodeLimit = 1024;

    /// <summary>With more differing ranges than this, one stream is cheaper than a request for each.</summary>
    private const int RangeLimit = 16;

    private readonly TokenRange _range;
    private readonly int _level;
    private readonly int _nodeBits;
    private readonly int _firstNode;
    private readonly ulong[] _hashes;

    /// <param name="shape">The shape of the trees.</param>
    /// <param name="range">A range within one partition.</param>
    /// <param name="rows">All rows of the range.</param>
    public RangeHashes(LeafShape shape, TokenRange range, IEnumerable<ReplicaRow> rows)
    {
        _range = range;
        // Only leaves and nodes that lie entirely within the range can be compared.
        var leafMask = ulong.MaxValue >> shape.LeafBits;
        var from = shape.LeafOf(range.First) + ((range.First.Value & leafMask) == 0 ? 0 : 1);
        var until = shape.LeafOf(range.Last) + ((range.Last.Value & leafMask) == leafMask ? 1 : 0);
        while ((until - from) >> (2 * _level) > NodeLimit) _level++;
        var nodeLeaves = 1 << (2 * _level);
        _nodeBits = 64 - shape.LeafBits + (2 * _level);
        _firstNode = (from + nodeLeaves - 1) / nodeLeaves;
        _hashes = new ulong[Math.Max(0, (until / nodeLeaves) - _firstNode)];

        var rented = ArrayPool<ulong>.Shared.Rent(_hashes.Length * nodeLeaves);
        var leaves = rented.AsSpan(0, _hashes.Length * nodeLeaves);
        leaves.Clear();
        foreach (var row in rows)
        {
            var leaf = shape.LeafOf(RowKey.TokenOf(row.RowKey.Span)) - (_firstNode * nodeLeaves);
            if (leaf >= 0 && leaf < leaves.Length) leaves[leaf] ^= RecordHashReader.Hash(row.Record, RowKey.KeyOf(row.RowKey).Span);
        }

        for (var node = 0; node < _hashes.Length; node++) _hashes[node] = MerkleTree.Fold(leaves.Slice(node * nodeLeaves, nodeLeaves));
        ArrayPool<ulong>.Shared.Return(rented);
    }

    /// <summary>Requests the same nodes from a replica; null if the range is too narrow to contain any.</summary>
    public TreeQuery? QueryFor(RepairRange partition) => _hashes.Length == 0 ? null : new TreeQuery(
        partition, (uint)_level, [.. Enumerable.Range(_firstNode, _hashes.Length).Select(node => (uint)node)],
        Depth: 0, IsUpperHalf: false);

    /// <summary>The parts of the range in which a replica may hold other rows, in order.</summary>
    /// <param name="reply">The replica's response. Unless it contains the hashes, the whole range may differ.</param>
    public IReadOnlyList<TokenRange> Differences(ReplicaReply? reply)
    {
        if (reply is not TreeHashes { Hashes: var halves } || halves.Length != 2 * _hashes.Length) return [_range];
        var differences = new List<TokenRange>();
        UInt128 next = _range.First.Value;
        for (var node = 0; node < _hashes.Length; node++)
        {
            if (_hashes[node] != (halves[2 * node] | ((ulong)halves[(2 * node) + 1] << 32))) continue;
            var start = (UInt128)(uint)(_firstNode + node) << _nodeBits;
            if (start > next) differences.Add(new TokenRange(new Token((ulong)next), new Token((ulong)(start - 1))));
            next = start + (UInt128.One << _nodeBits);
        }

        if (next <= _range.Last.Value) differences.Add(new TokenRange(new Token((ulong)next), _range.Last));
        return differences.Count > RangeLimit ? [new TokenRange(differences[0].First, differences[^1].Last)] : differences;
    }
}
