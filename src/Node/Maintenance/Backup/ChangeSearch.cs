using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Finds the rows of a range that have changed since the previous backup, without reading the others. Pure.</summary>
/// <remarks>
/// The search supposes that the owners hold the rows of that backup, except for the recent rows that it is given. A Merkle tree node is
/// <em>settled</em> once the hash of every owner confirms this. Recent rows are only a guess, so wrong or missing ones cost a read of their
/// node, but cannot make the result wrong.
/// </remarks>
internal sealed class ChangeSearch
{
    private const int MinimumNodes = 16;

    private readonly LeafShape _shape;
    private readonly TokenRange _range;
    private readonly TokenState[] _known;
    private readonly Token[] _strays;
    private readonly Dictionary<Token, ReplicaRow[]> _recent = [];
    private readonly Dictionary<ReplicaId, ReplicaReply?> _replies = [];
    private RangeHashes _supposed;

    /// <param name="shape">The shape of the trees.</param>
    /// <param name="range">A range within one partition.</param>
    /// <param name="known">The states of the previous backup, in token order.</param>
    /// <param name="strays">The tokens of which other members hold copies. Those must be merged with real rows, so never settle.</param>
    public ChangeSearch(LeafShape shape, TokenRange range, TokenState[] known, IEnumerable<Token> strays)
    {
        (_shape, _range, _known, _strays, Unsettled) = (shape, range, known, [.. strays], [range]);
        _supposed = Suppose();
    }

    /// <summary>The ranges that must be read from the owners.</summary>
    public ImmutableArray<TokenRange> Unsettled { get; private set; }

    /// <summary>True if every owner has sent its hashes, and some of them are not explained yet.</summary>
    public bool NeedsRows => !Unsettled.IsEmpty && _replies.Values.All(_supposed.IsAnswer);

    public bool ComparesLeaves => _supposed.AreLeaves;

    public TreeQuery? QueryFor(RepairRange partition) => _supposed.QueryFor(partition);

    public ReplicaReply? ReplyOf(ReplicaId owner) => _replies[owner];

    /// <summary>Takes the responses of all readable owners to the query. Call it once, before <see cref="Add"/>.</summary>
    public void Compare(IEnumerable<KeyValuePair<ReplicaId, ReplicaReply?>> replies)
    {
        foreach (var (owner, reply) in replies) _replies.Add(owner, reply);
        Invariant.Assert(_replies.Count > 0, "Without an owner's hashes, every node would count as settled.");
        Unsettled = _supposed.Differences(_replies.Values, _strays);
    }

    /// <summary>Takes recent rows of the unsettled ranges. An empty record stands for a removed row.</summary>
    public void Add(List<ReplicaRow> rows)
    {
        if (rows.Count == 0) return;
        foreach (var token in rows.GroupBy(row => RowKey.TokenOf(row.RowKey.Span)))
            _recent[token.Key] = [.. token.Where(row => !row.Record.IsEmpty)];
        _supposed = Suppose();
        Unsettled = _supposed.Differences(_replies.Values, _strays);
    }

    /// <summary>The recent rows, in row key order. Every owner holds those that are not in <see cref="Unsettled"/>.</summary>
    public List<ReplicaRow> RecentRows() => [.. _recent.OrderBy(token => token.Key.Value).SelectMany(token => token.Value)];

    /// <summary>For each known state, true if every owner still holds exactly its rows, which have not been read.</summary>
    public bool[] Unchanged()
    {
        var unsettled = new RangeCursor(Unsettled);
        return Array.ConvertAll(_known, state => new Token(state.Token) is var token
            && state.Hash != 0 && _range.Contains(token) && !_recent.ContainsKey(token) && !unsettled.Contains(token));
    }

    /// <summary>The nodes of an owner that holds these rows and the unchanged ones, to compare with <see cref="ReplyOf"/>.</summary>
    public RangeHashes HashesWith(bool[] unchanged, IEnumerable<ReplicaRow> rows) =>
        HashesOf(_known.Where((_, index) => unchanged[index]), rows);

    private RangeHashes Suppose() =>
        HashesOf(_known.Where(state => !_recent.ContainsKey(new Token(state.Token))), _recent.Values.SelectMany(rows => rows));

    private RangeHashes HashesOf(IEnumerable<TokenState> states, IEnumerable<ReplicaRow> rows) => new(
        _shape,
        _range,
        nodeLimit: Math.Clamp(4 * _known.Length, MinimumNodes, TreeNodes.Limit),
        states.Select(state => (new Token(state.Token), state.Hash)).Concat(rows.Select(RangeHashes.HashOf)));
}
