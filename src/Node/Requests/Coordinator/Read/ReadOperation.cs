using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Coordinates one get: reads R replicas, merges their records, responds, and sends the result to stale replicas (read repair).
/// </summary>
internal sealed class ReadOperation : Operation
{
    private readonly QuorumRead _read;
    private Get _request = null!;
    private RowId _row;
    private ulong _floorPurgeNumber;

    public ReadOperation(Coordinator coordinator)
        : base(coordinator) => _read = new QuorumRead(coordinator, this);

    protected override TokenRange Tokens => new(_row.Token, _row.Token);

    public ReadOperation Reset(ulong ticket, Ring ring, long deadline, Get request)
    {
        Reset(ticket, ring, deadline);
        (_request, _row, _floorPurgeNumber) = (request, RowId.Of(request.Key), 0);
        return this;
    }

    public override void Clear()
    {
        base.Clear();
        (_request, _row) = (null!, default);
        _read.Clear();
    }

    public override void Begin()
    {
        var floor = VersionVector.Empty;
        if (!_request.Context.IsEmpty)
        {
            if (Contexts.Decode(Ring, _row.Token, _request.Context, out var context) is { } failure)
            {
                RespondAndEnd(failure);
                return;
            }

            (floor, _floorPurgeNumber) = (context.Vector.With(context.OwnDot), context.PurgeNumber);
        }

        var mayDegrade = Coordinator.Environment.HasSloppyReads && SloppyReads.MayDegrade(_request, Ring);
        _read.Begin(Ring, _row, _request.R, floor, _request.IsStrict, mayDegrade: mayDegrade);
        TryComplete();
    }

    public override void OnResponse(ulong number, ReplicaId from, ReplicaReply reply)
    {
        _read.OnResponse(from, reply);
        TryComplete();
    }

    public override void OnTick()
    {
        _read.HedgeIfSlow();
        if (!_read.IsDegraded) return;
        _read.CheckOverdue();
        TryComplete();
    }

    public override ClientReply TimedOut() => _read.TimedOut();

    protected override void OnRingChanged()
    {
        // A node that has responded may no longer own the key, and the new owners have not been read.
        Coordinator.CancelRequests(this);
        if (Ring.Conflicts.IsStrong(_request.Key.Span)) RespondAndEnd(new StaleRing(RingEpoch));
        else Begin();
    }

    private void TryComplete()
    {
        var now = Coordinator.Environment.Time.GetUtcNow();
        if (_read.IsEnough(now) || (!_request.Context.IsEmpty && _read.IsPurgedSince(_floorPurgeNumber)))
        {
            _read.RecordLatency();
            RespondAndEnd(ResponseAt(now));
            _read.RepairStale(RingEpoch);
        }
        else if (_read.IsExhausted)
        {
            RespondAndEnd(_read.NotEnough());
        }
    }

    private ClientReply ResponseAt(DateTimeOffset now)
    {
        var (environment, ring) = (Coordinator.Environment, Coordinator.Ring!);
        if (_request.IsPinned && _read.IsDegraded && !_read.HasLocalResponse) return _read.NotEnough();
        if (!_request.IsStrict && !_read.IsSloppy
            && PlainReply.ToRead(ring, _request, _row.Token, _read.PlainRecord, _read.PurgeNumber, environment.Clocks, now) is { } plain)
        {
            return plain;
        }

        var visible = _read.Merged?.Resolve(Ring.Conflicts.Of(_request.Key.Span));
        var failure = CoordinatorChecks.ValidateRecord(environment, ring, visible);
        var reply = (ClientReply?)failure ?? (visible is null
            ? new NotFound(Presenter.ContextOfMissingKey(ring, _request, _row.Token))
            : Presenter.Read(ring, _row.Token, visible, _read.PurgeNumber, _read.IsSloppy, now));
        if (_request.IsStrict && reply is Found found && _read.IsAgreed) reply = found with { IsAgreed = true };
        if (_read.IsDegraded && reply is NotFound missing) reply = missing with { IsSloppy = true };

        return _request.WantsReplicas ? Presenter.WithReplicas(reply, Presenter.Names(Ring, _request, _read.Counted)) : reply;
    }
}
