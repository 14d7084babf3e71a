using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Coordinates one get: reads R replicas, merges their records, responds, and sends the result to stale replicas (read repair).
/// </summary>
internal sealed class ReadOperation : Operation
{
    private readonly Get _request;
    private readonly Token _token;
    private QuorumRead? _read;
    private ulong _floorPurgeNumber;

    public ReadOperation(Coordinator coordinator, ulong ticket, Ring ring, long deadline, Get request)
        : base(coordinator, ticket, ring, deadline)
    {
        _request = request;
        _token = Token.Of(request.Key.Span);
    }

    protected override TokenRange Tokens => new(_token, _token);

    public override void Begin()
    {
        var floor = VersionVector.Empty;
        if (!_request.Context.IsEmpty)
        {
            if (Contexts.Decode(Ring, _token, _request.Context, out var context) is { } failure)
            {
                RespondAndEnd(failure);
                return;
            }

            (floor, _floorPurgeNumber) = (context.Vector, context.PurgeNumber);
        }

        _read = new QuorumRead(Coordinator, this, Ring, _request.Key, _request.R, floor, _request.IsStrict);
        _read.Begin();
        TryComplete();
    }

    public override void OnResponse(ulong number, ReplicaId from, ReplicaReply reply)
    {
        _read!.OnResponse(from, reply);
        TryComplete();
    }

    public override void OnTick() => _read?.HedgeIfSlow();

    public override ClientReply TimedOut() => _read!.TimedOut();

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
        if (_read!.IsEnough(now) || (!_request.Context.IsEmpty && _read.IsPurgedSince(_floorPurgeNumber)))
        {
            _read.RecordLatency();
            var visible = _read.Merged?.Resolve(Ring.Conflicts.Of(_request.Key.Span));
            var failure = CoordinatorChecks.ValidateRecord(Coordinator.Environment, Coordinator.Ring!, visible);
            var reply = (ClientReply?)failure ?? Presenter.Read(Coordinator.Ring!, _token, visible, _read.PurgeNumber, _read.IsSloppy, now);
            if (_request.IsStrict && reply is Found found && _read.IsAgreed) reply = found with { IsAgreed = true };
            RespondAndEnd(_request.WantsReplicas ? Presenter.WithReplicas(reply, Presenter.Names(Ring, _request, _read.Counted)) : reply);
            _read.RepairStale(RingEpoch);
        }
        else if (_read.IsExhausted)
        {
            RespondAndEnd(_read.NotEnough());
        }
    }
}
