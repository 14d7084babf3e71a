using System.Runtime.CompilerServices;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>
/// Five members, or more, with in-memory rows, for one export at a time. Every request is a step, before which a test can change the cluster.
/// </summary>
internal sealed class FakeExportSource : IExportSource
{
    private readonly Dictionary<ReplicaId, SortedDictionary<byte[], byte[]>> _rows = [];
    private readonly Dictionary<int, Action> _events = [];

    /// <summary>For each member's rows, including removed ones, the number of flushes before their last change.</summary>
    private readonly Dictionary<(ReplicaId Member, string Key), int> _changedAt = [];
    private readonly Dictionary<ReplicaId, LastChanges> _lastChanges = [];
    private int _flushes;

    public FakeExportSource(Func<RingDocument, RingDocument>? change = null, int members = 5)
    {
        var document = Rings.Of([.. Enumerable.Range(1, members).Select(number => new ReplicaId((ulong)number))]) with
        {
            ConflictRules = [new ConflictRule([.. "strong/"u8], ConflictPolicy.Strong)],
            Partitions = [new Partition([0, 1, 2], ChangedInEpoch: 1)],
        };
        Ring = new Ring(change?.Invoke(document) ?? document);
        foreach (var member in Ring.Members)
        {
            _rows[member.ReplicaId] = new(Comparer<byte[]>.Create((x, y) => x.AsSpan().SequenceCompareTo(y)));
            _lastChanges[member.ReplicaId] = new LastChanges(Shape);
        }
    }

    /// <summary>The owners of all keys.</summary>
    public static ReplicaId A => new(1);

    public static ReplicaId B => new(2);

    public static ReplicaId C => new(3);

    /// <summary>The fallback nodes.</summary>
    public static ReplicaId D => new(4);

    public static ReplicaId E => new(5);

    public ReplicaId Self { get; set; } = A;

    public Ring Ring { get; set; }

    public LeafShape Shape { get; } = new(10);

    /// <summary>The owners' purge numbers.</summary>
    public PurgeTable Purges { get; } = new(_ => { });

    public HashSet<ReplicaId> Down { get; } = [];

    public HashSet<ReplicaId> Rebuilding { get; } = [];

    public HashSet<ReplicaId> Unverified { get; } = [];

    /// <summary>The epoch of the ring that the other members use, if it is newer than this node's.</summary>
    public long PeerEpoch { get; set; }

    public bool HasTrees { get; set; } = true;

    /// <summary>The result of a linearizable read; null if none is expected.</summary>
    public Register? Chosen { get; set; }

    /// <summary>Plants a bug: the members report that they have no rows.</summary>
    public bool HidesRowsFromSurveys { get; set; }

    /// <summary>Called before each request.</summary>
    public Action? OnStep { get; set; }

    public int Steps { get; private set; }

    public int StreamedRows { get; private set; }

    private static ReplicaRefusal UnverifiedDisk => new(RefusalReason.Unconfirmed, "unverified");

    public bool Has(ReplicaId replica, NodeFeature feature) => false;

    public byte[]? RecordOf(ReplicaId member, string key) => _rows[member].GetValueOrDefault(RowKey.Of(Encoding.UTF8.GetBytes(key)));

    public void BeforeStep(int step, Action change) => _events[step] = change;

    public void Store(string key, byte[] record, params ReplicaId[] members)
    {
        foreach (var member in members)
            (_rows[member][RowKey.Of(Encoding.UTF8.GetBytes(key))], _changedAt[(member, key)]) = (record, _flushes);
        NoteLastChange(key, isRemoved: false, members);
    }

    public void Remove(string key, params ReplicaId[] members)
    {
        foreach (var member in members)
        {
            if (_rows[member].Remove(RowKey.Of(Encoding.UTF8.GetBytes(key)))) _changedAt[(member, key)] = _flushes;
        }

        NoteLastChange(key, isRemoved: true, members);
    }

    /// <summary>Makes the members report a key as the last change of its leaf, whether or not that is true.</summary>
    public void NoteLastChange(string key, bool isRemoved, params ReplicaId[] members)
    {
        foreach (var member in members) _lastChanges[member].Note(Token.Of(Encoding.UTF8.GetBytes(key)), isRemoved);
    }

    /// <summary>Moves all rows into older runs.</summary>
    public void Flush(int runs) => _flushes += runs;

    public bool IsReachable(ReplicaId replica) => !Down.Contains(replica);

    public async IAsyncEnumerable<ReplicaRows> ReadAsync(
        ReplicaId source, RowStreamRequest request, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await Task.CompletedTask;
        if (Step(source, isGated: request.FenceEpoch is not null) is { } refusal) throw new RefusalException(refusal);
        if (request is { FenceEpoch: not null, AcceptsUnverified: false } && Unverified.Contains(source))
            throw new RefusalException(UnverifiedDisk);
        var rows = request.Filter == RowFilter.None ? [] : Scan(source, request.Bounds.From, request.Bounds.Until);
        if (request.NewestRuns is { } runs) rows = Newest(source, runs);
        if (request.WantsLastChanges) rows = [.. request.Tokens.SelectMany(range => LastChangesOf(source, range))];
        rows.RemoveAll(row => !request.Tokens.Any(range => range.Contains(RowKey.TokenOf(row.RowKey.Span))));
        foreach (var frame in rows.Chunk(3))
        {
            StreamedRows += frame.Length;
            yield return new ReplicaRows([.. frame], IsEnd: false);
        }

        yield return new ReplicaRows([], IsEnd: true) { PurgeNumber = Purges.NumberOf(default) };
    }

    public Task<ReplicaReply> AskAsync(ReplicaId replica, ReplicaRequest request, long ringEpoch, CancellationToken cancellation) =>
        Task.FromResult(Step(replica, isGated: request is ReplicaScan) ?? request switch
        {
            ReplicaScan when ringEpoch < PeerEpoch => new ReplicaRefusal(RefusalReason.StaleRing, "the partition has moved"),
            ReplicaScan { SurveyEpoch: > 0 } survey => PartitionSurvey.Respond(
                survey.SurveyEpoch, () => Ring, from => HidesRowsFromSurveys ? [] : Scan(replica, from, RowKey.End).Select(row => row.RowKey)),
            ReplicaScan scan when Scan(replica, scan.From, scan.Until) is var rows =>
                new ReplicaRows([.. rows.Take(2)], IsEnd: rows.Count <= 2) { PurgeNumber = Purges.NumberOf(default) },
            ReplicaRead when Unverified.Contains(replica) => UnverifiedDisk,
            ReplicaRead read => new ReplicaRecord(0, _rows[replica].GetValueOrDefault(RowKey.Of(read.Key.Span))),
            TreeQuery query when HasTrees => Hashes(replica, query),
            _ => (ReplicaReply)new ReplicaRefusal(RefusalReason.TreeNotReady, "no tree"),
        });

    public Task<Register> ReadRegisterAsync(ReadOnlyMemory<byte> key, long ringEpoch, CancellationToken cancellation) =>
        Task.FromResult(Chosen ?? throw new InvalidOperationException("The export should not have needed consensus."));

    private ReplicaRefusal? Step(ReplicaId member, bool isGated)
    {
        _events.GetValueOrDefault(Steps++)?.Invoke();
        OnStep?.Invoke();
        return Down.Contains(member) ? new ReplicaRefusal(RefusalReason.Unreachable, "the lane was lost")
            : isGated && Rebuilding.Contains(member) ? new ReplicaRefusal(RefusalReason.Rebuilding, "rebuilding")
            : null;
    }

    private List<ReplicaRow> Scan(ReplicaId member, ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until) =>
    [
        .. _rows[member].Where(row => from.Span.SequenceCompareTo(row.Key) <= 0 && until.Span.SequenceCompareTo(row.Key) > 0)
            .Select(row => new ReplicaRow(row.Key, row.Value)),
    ];

    private List<ReplicaRow> Newest(ReplicaId member, int runs) =>
    [
        .. _changedAt.Where(change => change.Key.Member == member && change.Value >= _flushes - runs)
            .Select(change => RowKey.Of(Encoding.UTF8.GetBytes(change.Key.Key)))
            .Order(_rows[member].Comparer)
            .Select(rowKey => new ReplicaRow(rowKey, _rows[member].GetValueOrDefault(rowKey))),
    ];

    private IEnumerable<ReplicaRow> LastChangesOf(ReplicaId member, TokenRange range) => _lastChanges[member].In(range).SelectMany(change =>
        change.IsRemoved
            ? [new ReplicaRow(RowKey.First(change.Token), default)]
            : Scan(member, RowKey.First(change.Token), RowKey.EndOf(change.Token)));

    private TreeHashes Hashes(ReplicaId member, TreeQuery query)
    {
        var leaves = new ulong[Shape.Leaves];
        foreach (var (rowKey, record) in _rows[member])
            leaves[Shape.LeafOf(RowKey.TokenOf(rowKey))] ^= RecordCodec.Decode(record).Hash(RowKey.KeyOf(rowKey).Span);
        var width = 1 << (2 * (int)query.Level);
        var hashes = query.Nodes.Select(node => MerkleHash.Fold(leaves.AsSpan((int)node * width, width)));
        return new TreeHashes([.. hashes.SelectMany(hash => new[] { (uint)hash, (uint)(hash >> 32) })]);
    }
}
