using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Coordinates one get: read from R replicas, merge their records, answer, then send the merged record to owners that lack some of it (read repair).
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

    /// <inheritdoc/>
    protected override TokenRange Tokens => new(_token, _token);

    /// <inheritdoc/>
    public override void Begin()
    {
        var floor = VersionVector.Empty;
        if (!_request.Context.IsEmpty)
        {
            if (Contexts.Open(Ring, _token, _request.Context, out var context) is { } fault)
            {
                Finish(fault);
                return;
            }

            (floor, _floorPurgeNumber) = (context.Vector, context.PurgeNumber);
        }

        _read = new QuorumRead(Coordinator, this, Ring, _request.Key, _request.R, floor, _request.IsStrict);
        _read.Begin();
        Proceed();
    }

    /// <inheritdoc/>
    public override void Answer(ReplicaId from, ReplicaReply reply)
    {
        _read!.Answer(from, reply);
        Proceed();
    }

    /// <inheritdoc/>
    public override void Late() => _read?.Late();

    /// <inheritdoc/>
    public override ClientReply TimedOut() => _read!.TimedOut();

    /// <inheritdoc/>
    protected override void OnRing()
    {
        // Under the new ring a node that has answered may own nothing, and the new owners have not been asked.
        Coordinator.Disregard(this);
        if (Ring.Conflicts.IsStrong(_request.Key.Span)) Finish(new StaleRing(RingEpoch));
        else Begin();
    }

    private void Proceed()
    {
        var now = Coordinator.Environment.Time.GetUtcNow();
        if (_read!.IsEnough(now) || (!_request.Context.IsEmpty && _read.IsPurgedSince(_floorPurgeNumber)))
        {
            _read.NoteLatency();
            var shown = _read.Merged?.Resolve(Ring.Conflicts.Of(_request.Key.Span));
            var fault = Verdict.Validate(Coordinator.Environment, Coordinator.Ring!, shown);
            var reply = (ClientReply?)fault ?? Presenter.Read(Coordinator.Ring!, _token, shown, _read.PurgeNumber, _read.IsSloppy, now);
            if (_request.IsStrict && reply is Found found && _read.IsAgreed) reply = found with { IsAgreed = true };
            Finish(_request.WantsReplicas ? Presenter.WithReplicas(reply, Presenter.Names(Ring, _request, _read.Counted)) : reply);
            _read.RepairStale(RingEpoch);
        }
        else if (_read.IsExhausted)
        {
            Finish(_read.NotEnough());
        }
    }
}
