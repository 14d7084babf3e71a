using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The size of a request.</summary>
/// <param name="Keys">How many requests it counts as; at least 1.</param>
/// <param name="Bytes">Its keys and values.</param>
internal readonly record struct RequestSize(int Keys, int Bytes)
{
    /// <summary>True if its keys run separately, so that its own latency says little about the queues.</summary>
    public bool IsSplit { get; init; }

    public int Cost => FairAdmission.CostOf(Keys, Bytes);
}

/// <summary>The size of a response.</summary>
/// <param name="Bytes">Its keys and values.</param>
/// <param name="Rows">The rows of a listing, or the elements of a Redis array.</param>
internal readonly record struct ResponseSize(long Bytes, int Rows)
{
    private const int RowsPerCost = 16;

    /// <summary>The work beyond that of an ordinary request, in requests.</summary>
    public long Cost => (Bytes / FairAdmission.BytesPerCost) + (Rows / RowsPerCost);
}

/// <summary>A client request between its arrival and its response, with all that it holds of the node's limits.</summary>
/// <remarks><see cref="RequestMonitor.Finish"/> releases it. A request that needs a router is counted there, once for each key.</remarks>
/// <param name="Source">The sender.</param>
/// <param name="Size">Its size.</param>
/// <param name="ArrivedAt">A timestamp of the node's clock.</param>
internal readonly record struct RequestTicket(RequestSource Source, RequestSize Size, long ArrivedAt)
{
    /// <summary>Later than <see cref="ArrivedAt"/> only if the request has waited for admission or a rate limit.</summary>
    public long StartedAt { get; init; } = ArrivedAt;

    /// <summary>Its part of its tenant's window.</summary>
    public Permit Permit { get; init; }

    public AdmissionPermit Admitted { get; init; }

    /// <summary>True if its key's coordinator paces it (<see cref="PacedKeys"/>), which takes the place of fair admission.</summary>
    public bool IsPaced { get; init; }

    /// <summary>The cost of earlier requests that this one carries out.</summary>
    public int DeferredCost { get; init; }

    public FairShare Share => Source.Tenant.Share;

    /// <summary>How much of its tenant's window the request would take now.</summary>
    public int Cost => Size.Cost + DeferredCost + Share.ResponseCost;
}

/// <summary>
/// The point that the requests of all listeners pass once. It counts them, applies fair admission and rate limits, and finds the slow ones.
/// Thread-safe.
/// </summary>
/// <remarks><see cref="MessageGate"/> adapts it to the messages of HTTP, lanes and actors, and the Redis listener to commands.</remarks>
internal sealed class RequestMonitor : IDisposable
{
    private readonly NodeContext _node;
    private readonly Admission _admission;
    private readonly long _slowTimestamps;

    public RequestMonitor(NodeContext node, Admission admission)
    {
        _node = node;
        _admission = admission;
        _slowTimestamps = (long)(node.Settings.Telemetry.SlowRequest.TotalSeconds * node.Time.TimestampFrequency);
        Clients = new ClientRegistry(node.Time);
        Fairness = new FairAdmission(admission, node.Time);
        SlowLog = new SlowLog(node.Settings.Name, node.Time);
        HotKeys = new HotKeys(node.Time) { Window = TimeSpan.FromSeconds(4) };
        UserMeters.Show(node.Meters.Meter, Clients);
        node.Meters.Meter.CreateObservableGauge(
            "akkakv.requests.fair_window", () => Fairness.Window ?? 0, "{request}", "Requests that a user may have in flight; 0 for any");
    }

    public ClientRegistry Clients { get; }

    public FairAdmission Fairness { get; }

    public SlowLog SlowLog { get; }

    /// <summary>The keys that this node's clients name most often, wherever they are stored.</summary>
    public HotKeys HotKeys { get; }

    public TimeProvider Time => _node.Time;

    public RateLimiter? LimiterOf(RequestSource source) => source.Tenant.LimiterUnder(_node.Access.Policy);

    /// <summary>Counts a request toward the limit for large requests; false if there is no room.</summary>
    public bool TryTakeBytes(ref RequestTicket ticket, int bytes)
    {
        var permit = ticket.Admitted;
        if (!_admission.TryTake(ref permit, bytes)) return false;
        ticket = ticket with { Admitted = permit };
        return true;
    }

    /// <summary>Counts a request toward its tenant's window.</summary>
    public RequestTicket Start(in RequestTicket ticket, bool hasWaited) => ticket with
    {
        Permit = ticket.IsPaced ? default : Fairness.Enter(ticket.Share, ticket.Cost, ticket.Size.IsSplit),
        StartedAt = hasWaited ? Time.GetTimestamp() : ticket.ArrivedAt,
    };

    /// <summary>Ends a request, whether or not it has started.</summary>
    public void Finish(in RequestTicket ticket, ResponseSize response, bool isError, long now)
    {
        Fairness.Leave(ticket.Share, ticket.Permit, ticket.Size.IsSplit ? null : now - ticket.StartedAt, response);
        var took = Time.GetElapsedTime(ticket.StartedAt, now);
        _admission.Release(ticket.Admitted, (long)took.TotalMilliseconds);
        var keys = ticket.Size.Keys;
        var throttled = ticket.StartedAt > ticket.ArrivedAt ? keys : 0;
        var microseconds = (long)(keys * took.TotalMicroseconds);
        ticket.Source.Count(new Usage(keys, ticket.Size.Bytes + response.Bytes, isError ? 1 : 0, throttled, microseconds));
        if (response.Bytes > 0) LimiterOf(ticket.Source)?.Reserve(0, response.Bytes, Monotonic.Milliseconds(Time));
    }

    /// <summary>Ends a request that will get no response. Its part of its tenant's window expires by itself.</summary>
    public void Abandon(in RequestTicket ticket) => _admission.Release(ticket.Admitted);

    /// <summary>Charges a request to its user's rate limit. If that rejects it, the request has ended.</summary>
    public RateLimited? CheckRate(in RequestTicket ticket)
    {
        var (keys, bytes) = ticket.Size;
        var rejection = LimiterOf(ticket.Source)?.TryTake(keys, bytes, Monotonic.Milliseconds(Time));
        if (rejection is not null) ticket.Source.Count(new Usage(0, 0, 0, Throttled: keys));
        return rejection;
    }

    /// <summary>Counts a finished request if it was slow. Returns true if the caller should add it to the slow log.</summary>
    public bool NeedsLogging(in RequestTicket ticket, long now)
    {
        if (now - ticket.ArrivedAt < _slowTimestamps) return false;
        _node.Meters.SlowRequests.Add(1);
        return SlowLog.Admits(ticket.Source.Tenant);
    }

    public void Dispose() => Fairness.Dispose();
}
