using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Reads one page of a scan over one partition. R owners in this data centre send their rows from the cursor on. The page ends where the shortest
/// of their answers ends, and the records of each key are merged as in a read.
/// </summary>
internal sealed class ScanOperation : Operation
{
    /// <summary>Bytes of rows in one owner's answer: large enough to be worth the message, small enough for memory.</summary>
    private const int PageBytes = 256 * 1024;

    private readonly Scan _request;
    private readonly List<ImmutableArray<ReplicaRow>> _pages = [];
    private ulong _purgeNumber = ulong.MaxValue;
    private Queue<ReplicaId> _candidates = new();
    private ReadOnlyMemory<byte> _from;
    private ReadOnlyMemory<byte> _until;
    private int _partition;
    private int _waiting;
    private int _extra;
    private long _askedAt;

    /// <summary>
    /// The lowest row key at which an answer ended early: only up to there are all answers complete. Null if all reached the partition's end.
    /// </summary>
    private ReadOnlyMemory<byte>? _completeTo;

    public ScanOperation(Coordinator coordinator, ulong ticket, Ring ring, long deadline, Scan request)
        : base(coordinator, ticket, ring, deadline) => _request = request;

    private int Required => Math.Min(Ring.Document.ReadQuorum, Ring.OwnersIn(_partition, Near).Length);

    /// <inheritdoc/>
    protected override TokenRange Tokens
    {
        get
        {
            // Up to the end of the partition, which a later ring may have split.
            var first = TokenOf(_request.Cursor) ?? default;
            return Ring.RangeOf(Ring.PartitionOf(first)) with { First = first };
        }
    }

    private string Near => Ring.DataCenterOf(Coordinator.Environment.Self);

    /// <summary>The token at which a cursor stands; null if the cursor is invalid.</summary>
    public static Token? TokenOf(ReadOnlyMemory<byte> cursor) =>
        cursor.IsEmpty ? new Token(0)
        : cursor.Length is < RowKey.TokenBytes or > RowKey.TokenBytes + KeyLimits.MaximumBytes + 1 ? null
        : RowKey.TokenOf(cursor.Span);

    /// <inheritdoc/>
    public override void Begin()
    {
        if (TokenOf(_request.Cursor) is not { } token || _request.Limit is < 1 or > 1000)
        {
            Finish(new BadRequest("The cursor does not come from a scan, or the limit is not from 1 to 1,000."));
            return;
        }

        _partition = Ring.PartitionOf(token);
        _from = _request.Cursor.IsEmpty ? RowKey.First(token) : _request.Cursor;
        _until = IsLastPartition ? RowKey.End : RowKey.First(Ring.StartOf(_partition + 1));
        _candidates = new Queue<ReplicaId>(Ring.OwnersIn(_partition, Near).Select(owner => owner.ReplicaId)
            .OrderByDescending(owner => owner == Coordinator.Environment.Self)
            .ThenByDescending(Coordinator.Environment.IsReachable));
        AskNext();
    }

    private bool IsLastPartition => _partition == Ring.Document.Partitions.Length - 1;

    /// <inheritdoc/>
    public override void Answer(ReplicaId from, ReplicaReply reply)
    {
        _waiting--;
        if (reply is ReplicaRows rows)
        {
            _pages.Add(rows.Rows);
            _purgeNumber = Math.Min(_purgeNumber, rows.PurgeNumber);
            if (!rows.IsEnd && (!rows.ReadTo.IsEmpty || !rows.Rows.IsEmpty))
            {
                var last = rows.ReadTo.IsEmpty ? rows.Rows[^1].RowKey : rows.ReadTo;
                if (_completeTo is not { } least || last.Span.SequenceCompareTo(least.Span) < 0) _completeTo = last;
            }
        }

        if (_pages.Count >= Required) Finish(Page(Coordinator.Environment.Time.GetUtcNow()));
        else AskNext();
    }

    /// <inheritdoc/>
    protected override void OnRing()
    {
        Coordinator.Disregard(this);
        _pages.Clear();
        (_waiting, _extra, _completeTo) = (0, 0, null);
        Begin();
    }

    /// <inheritdoc/>
    public override void Late()
    {
        if (Coordinator.Now - _askedAt < Coordinator.HedgeAfterMilliseconds || _candidates.Count == 0) return;
        _extra++;
        AskNext();
    }

    /// <inheritdoc/>
    public override ClientReply TimedOut() => new RequestTimeout(_pages.Count, Required);

    private void AskNext()
    {
        while (_pages.Count + _waiting < Required + _extra && _candidates.TryDequeue(out var candidate))
        {
            _waiting++;
            _askedAt = Coordinator.Now;
            Coordinator.Ask(this, candidate, new ReplicaScan(_from, _until, _request.Limit, PageBytes)
            {
                KeyPrefix = _request.Prefix,
                OmitsValues = _request.OmitsValues,
            });
        }

        if (_pages.Count + _waiting < Required) Finish(new NotEnoughReplicas(Required, _pages.Count + _waiting));
    }

    private ClientReply Page(DateTimeOffset now)
    {
        var rows = ImmutableArray.CreateBuilder<ScanRow>();
        var copies = Copies();
        var taken = 0;
        foreach (var (rowKey, records) in copies)
        {
            if (taken == _request.Limit) break;
            taken++;
            var key = RowKey.KeyOf(rowKey);
            if (ReservedKeys.Contains(key.Span)) continue;
            var shown = Ring.Conflicts.IsStrong(key.Span) ? Newest(rowKey, records, now) : Merged(rowKey, records, now);
            if (shown is RequestFailure fault) return fault;
            if (shown is Found found) rows.Add(new ScanRow(key, found));
        }

        var next = taken < copies.Count ? RowKey.After(copies.Keys.ElementAt(taken - 1))
            : _completeTo is { } last ? RowKey.After(last.Span)
            : IsLastPartition ? []
            : RowKey.First(Ring.StartOf(_partition + 1));
        return new ScanPage(rows.ToImmutable(), next);
    }

    /// <summary>The encoded records of each key, from all owners that were asked.</summary>
    private SortedDictionary<byte[], List<ReadOnlyMemory<byte>>> Copies()
    {
        var copies = new SortedDictionary<byte[], List<ReadOnlyMemory<byte>>>(Comparer<byte[]>.Create((x, y) => x.AsSpan().SequenceCompareTo(y)));
        foreach (var row in _pages.SelectMany(page => page))
        {
            if (_completeTo is { } least && row.RowKey.Span.SequenceCompareTo(least.Span) > 0) continue;
            // Replicas of earlier releases send every key, with its values.
            if (!RowKey.KeyOf(row.RowKey).Span.StartsWith(_request.Prefix.Span)) continue;
            var key = row.RowKey.ToArray();
            if (!copies.TryGetValue(key, out var records)) copies.Add(key, records = new List<ReadOnlyMemory<byte>>(2));
            records.Add(row.Record);
        }

        return copies;
    }

    /// <summary>What a read of an ordinary key shows; null for none.</summary>
    private ClientReply? Merged(byte[] rowKey, List<ReadOnlyMemory<byte>> records, DateTimeOffset now)
    {
        var all = records.Select(bytes => RecordCodec.Decode(bytes)).Aggregate(Record.Merge);
        if (_request.OmitsValues) all = all.WithoutValues();
        var record = all.Resolve(Ring.Conflicts.Of(RowKey.KeyOf(rowKey).Span));
        if (Verdict.Validate(Coordinator.Environment, Coordinator.Ring!, record) is { } fault) return fault;
        return record.IsDeletedAt(now) ? null : Presenter.Found(Coordinator.Ring!, RowKey.TokenOf(rowKey), record, _purgeNumber, isSloppy: false, now);
    }

    /// <summary>
    /// The latest value of a strong key that the owners hold; null for none. They are not asked to agree on it, so a write under way may show here
    /// and come to nothing.
    /// </summary>
    private Found? Newest(byte[] rowKey, List<ReadOnlyMemory<byte>> records, DateTimeOffset now)
    {
        var register = RegisterInheritance.NewestOf([.. records.Select(RegisterCodec.Decode)]).Register;
        if (_request.OmitsValues) register = register with { Value = default, Before = register.Before?.WithoutValues() };
        if (register.Lease is not null) register = register with { ContentType = Acquire.ListedContentType };
        var time = now.ToUnixTimeMilliseconds();
        return new RegisterCall(new Get(RowKey.KeyOf(rowKey)), _ => { }, held => StrongOperation.ContextOf(Ring, RowKey.TokenOf(rowKey), held)).Shown(register.At(time), time) as Found;
    }
}
