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
    /// <summary>Stands for a node whose rows must be read. A real hash has this value with a probability of 2^-64.</summary>
    private const ulong Disputed = ulong.MaxValue;

    private readonly TreeNodes _nodes;

    /// <param name="shape">The shape of the trees.</param>
    /// <param name="range">A range within one partition.</param>
    /// <param name="nodeLimit">The number of nodes to compare. With more, a difference causes fewer rows to be read.</param>
    /// <param name="rows">The record hashes of all rows of the range, in any order.</param>
    public RangeHashes(LeafShape shape, TokenRange range, int nodeLimit, IEnumerable<(Token Token, ulong Hash)> rows) =>
        _nodes = new TreeNodes(shape.LeafBits, (range.First.Value, range.Last.Value), nodeLimit, rows);

    public bool AreLeaves => _nodes.Level == 0;

    public static (Token Token, ulong Hash) HashOf(ReplicaRow row) =>
        (RowKey.TokenOf(row.RowKey.Span), RecordHashReader.Hash(row.Record, RowKey.KeyOf(row.RowKey).Span));

    /// <summary>Requests the same nodes from a replica; null if the range is too narrow to contain any.</summary>
    public TreeQuery? QueryFor(RepairRange partition) => _nodes.Count == 0 ? null : new TreeQuery(
        partition, (uint)_nodes.Level, [.. Enumerable.Range(_nodes.First, _nodes.Count).Select(node => (uint)node)],
        Depth: 0, IsUpperHalf: false);

    /// <summary>True if a response to the query contains the hashes.</summary>
    public bool IsAnswer(ReplicaReply? reply) => reply is TreeHashes { Hashes.Length: var halves } && halves == 2 * _nodes.Count;

    /// <summary>The parts of the range in which any of the replicas may hold other rows, in order.</summary>
    /// <param name="replies">The replicas' responses. Unless each contains the hashes, the whole range may differ.</param>
    /// <param name="included">Tokens whose nodes count as different in any case.</param>
    public ImmutableArray<TokenRange> Differences(IReadOnlyCollection<ReplicaReply?> replies, params IEnumerable<Token> included) =>
    [
        .. _nodes.DifferencesFrom(Agreed(replies, included)).Select(part => new TokenRange(new Token(part.First), new Token(part.Last))),
    ];

    /// <summary>The hash that all replicas have for each node, or one that matches no rows. Empty unless all have sent hashes.</summary>
    /// <param name="replies">The replicas' responses.</param>
    /// <param name="included">Tokens whose nodes must not match.</param>
    public ulong[] Agreed(IReadOnlyCollection<ReplicaReply?> replies, IEnumerable<Token> included)
    {
        if (replies.Count == 0 || !replies.All(IsAnswer)) return [];
        var agreed = new ulong[_nodes.Count];
        foreach (var (index, halves) in replies.Cast<TreeHashes>().Select(reply => reply.Hashes).Index())
        {
            for (var node = 0; node < agreed.Length; node++)
            {
                var hash = halves[2 * node] | ((ulong)halves[(2 * node) + 1] << 32);
                agreed[node] = index == 0 || agreed[node] == hash ? hash : Disputed;
            }
        }

        foreach (var node in included.Select(_nodes.IndexOf))
        {
            if (node >= 0 && node < agreed.Length) agreed[node] = Disputed;
        }

        return agreed;
    }
}
