using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides whether the requests of all listeners may start, counts them, and finds the slow ones. Thread-safe.</summary>
/// <remarks>
/// <code>
/// Admit   the user's rate limit              -> Reject
///         the bytes of large requests        -> Reject
///         the tenant's window                -> Wait in a RequestBacklog, which calls Admit again
///         the node's requests in flight      -> Reject
/// Finish  releases all of them
/// </code>
/// <para>A multi-key request, a transaction or a Redis command counts toward the node's requests through its parts. The router admits
/// those, like the node's own requests, because they have no ticket.</para>
/// </remarks>
internal sealed class RequestMonitor : IDisposable
{
    private readonly TelemetrySettings _telemetry;
    private readonly Func<AccessPolicy?> _policy;
    private readonly Admission _admission;
    private readonly long _slowTimestamps;

    /// <summary>Guards the rate of traces.</summary>
    private readonly Lock _gate = new();
    private double _tracesFullAt;

    public RequestMonitor(
        string node, TelemetrySettings telemetry, NodeMeters meters, Func<AccessPolicy?> policy, Admission admission, TimeProvider time)
    {
        _telemetry = telemetry;
        _policy = policy;
        _admission = admission;
        _slowTimestamps = (long)(telemetry.SlowRequest.TotalSeconds * time.TimestampFrequency);
        Meters = meters;
        Time = time;
        Clients = new ClientRegistry(time);
        Fairness = new FairAdmission(admission, time);
        SlowLog = new SlowLog(node, time);
        HotKeys = new HotKeys(time) { Window = TimeSpan.FromSeconds(4) };
    }

    public ClientRegistry Clients { get; }

    public FairAdmission Fairness { get; }

    public SlowLog SlowLog { get; }

    /// <summary>The keys that this node's clients name most often, wherever they are stored.</summary>
    public HotKeys HotKeys { get; }

    public NodeMeters Meters { get; }

    public TimeProvider Time { get; }

    public RateLimiter? LimiterOf(RequestSource source) => source.Tenant.LimiterUnder(_policy());

    /// <summary>Decides on a new or waiting request. A Redis command is never rejected; its connection applies the rate limit.</summary>
    public Verdict Admit(ref RequestTicket ticket, QueuePosition position)
    {
        Invariant.Assert(ticket.Verdict is Verdict.None or Verdict.Wait);
        var request = ticket.Request;
        if (request is not null && ticket.Verdict == Verdict.None && Charge(ref ticket) is { } excess) return Reject(ref ticket, excess);

        // The coordinator of a paced key takes the place of fair admission.
        var isPaced = request is not null && _admission.IsPaced(request);
        if (!isPaced && MustWait(ticket, position))
        {
            ticket.Verdict = Verdict.Wait;
            return Verdict.Wait;
        }

        if (request is not null && (TraceParent.In(request) ?? ticket.TraceHeader) is { } parent) StartSpan(ref ticket, request, parent);
        if (request is ClientRequest or IListing && _admission.Enter(request, ref ticket.Admitted) is { } full)
            return Reject(ref ticket, full);
        if (!isPaced && ticket.IsTimed) ticket.Permit = Fairness.Enter(ticket.Share, ticket.Cost, ticket.Size.IsSplit);
        ticket.Verdict = Verdict.Start;
        return Verdict.Start;
    }

    public Verdict Reject(ref RequestTicket ticket, RequestFailure rejection)
    {
        if (rejection is Overloaded overloaded) Meters.Refuse(overloaded);
        ticket.Rejection = rejection;
        ticket.Verdict = Verdict.Reject;
        return Verdict.Reject;
    }

    /// <summary>Ends a request, whether or not it has started.</summary>
    public void Finish(in RequestTicket ticket, ResponseSize response, bool isError, long now)
    {
        var latency = ticket.IsTimed ? now - ticket.StartedAt : 0;
        var took = Time.GetElapsedTime(0, latency);
        Fairness.Leave(ticket.Share, ticket.Permit, ticket.Size.IsSplit ? null : latency, response);
        _admission.Release(ticket.Admitted, (long)took.TotalMilliseconds, isError);
        var keys = ticket.Size.Keys;
        var microseconds = (long)(keys * took.TotalMicroseconds);
        var usage = new Usage(keys, ticket.Size.Bytes + response.Bytes, isError ? 1 : 0, ticket.HasWaited ? keys : 0, microseconds);
        ticket.Source.Count(ticket.Rejection is RateLimited ? new Usage(0, 0, 0, Throttled: keys) : usage);
        if (response.Bytes > 0) LimiterOf(ticket.Source)?.Reserve(0, response.Bytes, Monotonic.Milliseconds(Time));
    }

    /// <summary>Ends a request that will get no response. Its part of its tenant's window expires by itself.</summary>
    public void Abandon(in RequestTicket ticket) => _admission.Release(ticket.Admitted);

    /// <summary>Counts a finished request if it was slow. Returns true if the caller should add it to the slow log.</summary>
    public bool NeedsLogging(in RequestTicket ticket, long now)
    {
        if (!ticket.IsTimed || now - ticket.ArrivedAt < _slowTimestamps) return false;
        Meters.SlowRequests.Add(1);
        return SlowLog.Admits(ticket.Source.Tenant);
    }

    public void Dispose() => Fairness.Dispose();

    /// <summary>Applies the limits that a message passes on its arrival.</summary>
    private RequestFailure? Charge(ref RequestTicket ticket)
    {
        if (LimiterOf(ticket.Source)?.TryTake(ticket.Size.Keys, ticket.Size.Bytes, Monotonic.Milliseconds(Time)) is { } limited)
            return limited;
        return _admission.TryTake(ref ticket.Admitted, ticket.BufferBytes) ? null : Overloaded.Of(OverloadReason.LargeValues);
    }

    private bool MustWait(in RequestTicket ticket, QueuePosition position) =>
        position != QueuePosition.InTurn && (!Fairness.MayEnter(ticket.Share, ticket.ArrivedAt) || position == QueuePosition.Behind);

    private void StartSpan(ref RequestTicket ticket, IProtocolMessage request, TraceParent parent)
    {
        var waited = Time.GetElapsedTime(ticket.ArrivedAt, ticket.StartedAt);
        ticket.Span = (MayTrace() ? Meters.Tracer.Start(MessageGate.NameOf(request), parent, waited) : null)
            ?.SetTag("user.name", ticket.Source.Tenant.Id.User)
            .SetTag("client.address", ticket.Source.Host)
            .SetTag("akkakv.protocol", ticket.Source.Connection.Protocol)
            .SetTag("akkakv.admission_ms", waited.TotalMilliseconds);
        ticket.Request = TraceParent.Attach(request, TraceParent.Of(ticket.Span));
    }

    private bool MayTrace()
    {
        var rate = _telemetry.TracesPerSecond;
        if (rate == 0 || !Meters.Tracer.IsOn) return false;
        lock (_gate) return new TokenBucket(rate, 1000.0 / rate).TryTake(ref _tracesFullAt, Monotonic.Milliseconds(Time));
    }
}
