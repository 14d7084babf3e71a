using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Reads one page of a scan within one partition. R owners in the local data center return their rows from the cursor onward. The page ends
/// with the shortest response, and each key's records are merged as in a get. If those owners do not satisfy
/// <see cref="HintCoverage"/>, the others are read too.
/// </summary>
internal sealed class ScanOperation : Operation
{
    /// <summary>The size limit of one owner's response.</summary>
    private const int PageBytes = 256 * 1024;

    private readonly Scan _request;
    private readonly OrderedDictionary<ReplicaId, ImmutableArray<ReplicaRow>> _pages = [];

    /// <summary>The owners that have not responded yet, in the order in which they were asked.</summary>
    private readonly List<ReplicaId> _waiting = [];
    private ulong _purgeNumber = ulong.MaxValue;
    private Queue<ReplicaId> _candidates = new();
    private HintCoverage _coverage = null!;
    private ReadOnlyMemory<byte> _from;
    private ReadOnlyMemory<byte> _until;
    private int _partition;
    private int _hedges;
    private long _sentAt;

    /// <summary>The last row key that all responses cover. Null if they all reached the end of the partition.</summary>
    private ReadOnlyMemory<byte>? _completeTo;

    public ScanOperation(Coordinator coordinator, ulong ticket, Ring ring, long deadline, Scan request)
        : base(coordinator, ticket, ring, deadline) => _request = request;

    private int Required => Math.Min(Ring.Document.ReadQuorum, Ring.OwnersIn(_partition, LocalDataCenter).Length);

    protected override TokenRange Tokens
    {
        get
        {
            // The range ends with the partition, which a later ring may have split.
            var first = TokenOf(_request.Cursor) ?? default;
            return Ring.RangeOf(Ring.PartitionOf(first)) with { First = first };
        }
    }

    private string LocalDataCenter => Ring.DataCenterOf(Coordinator.Environment.Self);

    /// <summary>The token that a cursor points to; null if the cursor is invalid.</summary>
    public static Token? TokenOf(ReadOnlyMemory<byte> cursor) =>
        cursor.IsEmpty ? new Token(0)
        : cursor.Length is < RowKey.TokenBytes or > RowKey.TokenBytes + KeyLimits.MaximumBytes + 1 ? null
        : RowKey.TokenOf(cursor.Span);

    public override void Begin()
    {
        if (TokenOf(_request.Cursor) is not { } token || _request.Limit is < 1 or > 1000)
        {
            RespondAndEnd(new BadRequest("The cursor was not returned by a scan, or the limit is not between 1 and 1,000."));
            return;
        }

        _partition = Ring.PartitionOf(token);
        _from = _request.Cursor.IsEmpty ? RowKey.First(token) : _request.Cursor;
        _until = IsLastPartition ? RowKey.End : RowKey.First(Ring.StartOf(_partition + 1));
        var owners = Ring.OwnersIn(_partition, LocalDataCenter).Select(owner => owner.ReplicaId).ToArray();
        Coordinator.Ranking.Order(Ring, owners);
        _candidates = new Queue<ReplicaId>(owners);
        _coverage = new HintCoverage(Ring, () => Coordinator.IndexQuorumsOf(Ring, Consistency.Default));
        SendNext();
    }

    private bool IsLastPartition => _partition == Ring.Document.Partitions.Length - 1;

    public override void OnResponse(ulong number, ReplicaId from, ReplicaReply reply)
    {
        var askedEarlier = _waiting.IndexOf(from);
        _waiting.Remove(from);
        if (reply is ReplicaRows rows)
        {
            _pages.Add(from, rows.Rows);
            if (HintCoverage.IsNeededFor(Ring, _request.Prefix)) _coverage.Add(from, rows.Hints);
            _purgeNumber = Math.Min(_purgeNumber, rows.PurgeNumber);
            if (!rows.IsEnd && (!rows.ReadTo.IsEmpty || !rows.Rows.IsEmpty))
            {
                var last = rows.ReadTo.IsEmpty ? rows.Rows[^1].RowKey : rows.ReadTo;
                if (_completeTo is not { } least || last.Span.SequenceCompareTo(least.Span) < 0) _completeTo = last;
            }
        }

        if (_pages.Count < Required)
        {
            SendNext();
            return;
        }

        if (!_coverage.IsCovered(_partition, _pages.Keys))
        {
            while (_candidates.TryDequeue(out var candidate)) SendTo(candidate);
            if (_waiting.Count == 0) RespondAndEnd(HintCoverage.Failure);
            return;
        }

        // An owner that a hedge has overtaken would delay the next page too.
        foreach (var overtaken in _waiting.Take(askedEarlier)) Coordinator.Ranking.OnLagged(overtaken);
        RespondWithPage();
    }

    protected override void OnRingChanged()
    {
        Coordinator.CancelRequests(this);
        _pages.Clear();
        _waiting.Clear();
        _hedges = 0;
        _completeTo = null;
        Begin();
    }

    public override void OnTick()
    {
        if (Coordinator.Now - _sentAt < Coordinator.HedgeAfterMilliseconds || _candidates.Count == 0) return;
        _hedges++;
        SendNext();
    }

    public override ClientReply TimedOut() =>
        new RequestTimeout(_pages.Count, Required) { Cause = _pages.Count < Required ? "" : HintCoverage.Failure.Cause };

    private void SendNext()
    {
        while (_pages.Count + _waiting.Count < Required + _hedges && _candidates.TryDequeue(out var candidate)) SendTo(candidate);
        if (_pages.Count + _waiting.Count < Required) RespondAndEnd(new NotEnoughReplicas(Required, _pages.Count + _waiting.Count));
    }

    private void SendTo(ReplicaId owner)
    {
        _waiting.Add(owner);
        _sentAt = Coordinator.Now;
        Coordinator.Send(this, owner, new ReplicaScan(_from, _until, _request.Limit, PageBytes)
        {
            KeyPrefix = _request.Prefix,
            OmitsValues = _request.OmitsValues,
        });
    }

    private void RespondWithPage()
    {
        var rows = ImmutableArray.CreateBuilder<ScanRow>();
        var copies = Copies();
        var taken = 0;
        foreach (var (rowKey, records) in copies)
        {
            if (taken == _request.Limit) break;
            taken++;
            var key = RowKey.KeyOf(rowKey);
            if (ReservedKeys.IsInternal(key.Span)) continue;
            var visible = ListedRow.Of(Coordinator, Ring, key, records, _purgeNumber, _request.OmitsValues);
            if (visible is RequestFailure)
            {
                RespondAndEnd(visible);
                return;
            }

            if (visible is Found found) rows.Add(new ScanRow(key, found));
        }

        var next = taken < copies.Count ? RowKey.After(copies.Keys.ElementAt(taken - 1))
            : _completeTo is { } last ? ScanCursor.After(last.Span, _request.Prefix.Span, taken > 0 ? copies.Keys.Last() : _from.Span)
            : IsLastPartition ? []
            : RowKey.First(Ring.StartOf(_partition + 1));
        ListedIntents.Respond(Coordinator, this, rows.ToImmutable(), _request.OmitsValues, page => new ScanPage(page, next));
    }

    /// <summary>The encoded records of each key, from all responses.</summary>
    private SortedDictionary<byte[], List<ReadOnlyMemory<byte>>> Copies()
    {
        var order = Comparer<byte[]>.Create((x, y) => x.AsSpan().SequenceCompareTo(y));
        var copies = new SortedDictionary<byte[], List<ReadOnlyMemory<byte>>>(order);
        foreach (var row in _pages.Values.SelectMany(page => page))
        {
            if (_completeTo is { } least && row.RowKey.Span.SequenceCompareTo(least.Span) > 0) continue;
            var key = row.RowKey.ToArray();
            if (!copies.TryGetValue(key, out var records)) copies.Add(key, records = new List<ReadOnlyMemory<byte>>(2));
            records.Add(row.Record);
        }

        return copies;
    }
}
