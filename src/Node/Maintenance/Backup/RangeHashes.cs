using System.Buffers;
using System.Collections.Immutable;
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
    /// <summary>The most nodes that one <see cref="TreeQuery"/> can return.</summary>
    public const int MaximumNodes = TreeQuery.MaximumHashes / 2;

    private readonly TokenRange _range;
    private readonly int _level;
    private readonly int _nodeBits;
    private readonly int _firstNode;
    private readonly ulong[] _hashes;

    /// <param name="shape">The shape of the trees.</param>
    /// <param name="range">A range within one partition.</param>
    /// <param name="nodeLimit">The number of nodes to compare. With more, a difference causes fewer rows to be read.</param>
    /// <param name="rows">The record hashes of all rows of the range, in any order.</param>
    public RangeHashes(LeafShape shape, TokenRange range, int nodeLimit, IEnumerable<(Token Token, ulong Hash)> rows)
    {
        _range = range;
        // Only leaves and nodes that lie entirely within the range can be compared.
        var leafMask = ulong.MaxValue >> shape.LeafBits;
        var from = shape.LeafOf(range.First) + ((range.First.Value & leafMask) == 0 ? 0 : 1);
        var until = shape.LeafOf(range.Last) + ((range.Last.Value & leafMask) == leafMask ? 1 : 0);
        while ((until - from) >> (2 * _level) > nodeLimit) _level++;
        var nodeLeaves = 1 << (2 * _level);
        _nodeBits = 64 - shape.LeafBits + (2 * _level);
        _firstNode = (from + nodeLeaves - 1) / nodeLeaves;
        _hashes = new ulong[Math.Max(0, (until / nodeLeaves) - _firstNode)];

        var rented = ArrayPool<ulong>.Shared.Rent(_hashes.Length * nodeLeaves);
        var leaves = rented.AsSpan(0, _hashes.Length * nodeLeaves);
        leaves.Clear();
        foreach (var (token, hash) in rows)
        {
            var leaf = shape.LeafOf(token) - (_firstNode * nodeLeaves);
            if (leaf >= 0 && leaf < leaves.Length) leaves[leaf] ^= hash;
        }

        for (var node = 0; node < _hashes.Length; node++) _hashes[node] = MerkleTree.Fold(leaves.Slice(node * nodeLeaves, nodeLeaves));
        ArrayPool<ulong>.Shared.Return(rented);
    }

    public bool AreLeaves => _level == 0;

    public static (Token Token, ulong Hash) HashOf(ReplicaRow row) =>
        (RowKey.TokenOf(row.RowKey.Span), RecordHashReader.Hash(row.Record, RowKey.KeyOf(row.RowKey).Span));

    /// <summary>Requests the same nodes from a replica; null if the range is too narrow to contain any.</summary>
    public TreeQuery? QueryFor(RepairRange partition) => _hashes.Length == 0 ? null : new TreeQuery(
        partition, (uint)_level, [.. Enumerable.Range(_firstNode, _hashes.Length).Select(node => (uint)node)],
        Depth: 0, IsUpperHalf: false);

    /// <summary>True if a response to the query contains the hashes.</summary>
    public bool IsAnswer(ReplicaReply? reply) => reply is TreeHashes { Hashes.Length: var halves } && halves == 2 * _hashes.Length;

    /// <summary>The parts of the range in which any of the replicas may hold other rows, in order.</summary>
    /// <param name="replies">The replicas' responses. Unless each contains the hashes, the whole range may differ.</param>
    /// <param name="included">Tokens whose nodes count as different in any case.</param>
    public ImmutableArray<TokenRange> Differences(IReadOnlyCollection<ReplicaReply?> replies, params IEnumerable<Token> included)
    {
        if (!replies.All(IsAnswer)) return [_range];
        var differs = new bool[_hashes.Length];
        foreach (var halves in replies.Cast<TreeHashes>().Select(reply => reply.Hashes))
        {
            for (var node = 0; node < differs.Length; node++)
                differs[node] |= _hashes[node] != (halves[2 * node] | ((ulong)halves[(2 * node) + 1] << 32));
        }

        foreach (var node in included.Select(token => (long)((UInt128)token.Value >> _nodeBits) - _firstNode))
        {
            if (node >= 0 && node < differs.Length) differs[node] = true;
        }

        var differences = ImmutableArray.CreateBuilder<TokenRange>();
        UInt128 next = _range.First.Value;
        for (var node = 0; node < differs.Length; node++)
        {
            if (differs[node]) continue;
            var start = (UInt128)(uint)(_firstNode + node) << _nodeBits;
            if (start > next) differences.Add(new TokenRange(new Token((ulong)next), new Token((ulong)(start - 1))));
            next = start + (UInt128.One << _nodeBits);
        }

        if (next <= _range.Last.Value) differences.Add(new TokenRange(new Token((ulong)next), _range.Last));
        return differences.DrainToImmutable();
    }
}
