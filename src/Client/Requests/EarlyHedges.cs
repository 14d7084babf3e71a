namespace AkkaKv.Protocol;

/// <summary>Finds the requests that a client hedges by their age alone (<see cref="HedgePolicy"/>). Not thread-safe.</summary>
/// <remarks>
/// These are all gets, and the writes of single keys that go over HTTP. A write on a lane waits for a verdict on its node instead, but
/// behind a load balancer, a probe cannot be directed to the node that has the write.
/// </remarks>
/// <param name="settings">Provides the shortest delays.</param>
/// <param name="links">The client's links.</param>
/// <param name="pending">The client's requests, by the number of their current attempt.</param>
internal sealed class EarlyHedges(ClientSettings settings, ClusterLinks links, Dictionary<ulong, PendingRequest> pending)
{
    private static readonly Consistency[] MajorityLevels =
        [Consistency.LocalQuorum, Consistency.Quorum, Consistency.EachQuorum, Consistency.All];

    private readonly Attempts _reads = new(new HedgePolicy((long)settings.HedgeFloor.TotalMilliseconds));
    private readonly Attempts _httpWrites = new(new HedgePolicy((long)settings.FailoverAfter.TotalMilliseconds));

    public void OnSent(PendingRequest request)
    {
        if (request.Attempts == 1 && AttemptsOf(request) is { Policy.HasBudget: true } attempts) attempts.Sent.Enqueue(request.Number);
    }

    /// <summary>Records the latency of a request that has just succeeded, unless a hedge has overtaken its first attempt.</summary>
    public void OnSucceeded(PendingRequest request)
    {
        if (request.Hedged is not { Reply: null }) AttemptsOf(request)?.Policy.RecordLatency(request.Link!.LastReceivedAt - request.SentAt);
    }

    public void OnOverloaded()
    {
        _reads.Policy.OnOverloaded();
        _httpWrites.Policy.OnOverloaded();
    }

    /// <summary>Returns a request that must be hedged now, and charges the hedge. Returns null if there is no further one.</summary>
    public PendingRequest? TakeDue(long now) => TakeDue(_reads, now) ?? TakeDue(_httpWrites, now);

    /// <summary>A node cannot tell the age of an HTTP request, so only intersecting quorums make a late attempt harmless.</summary>
    private static bool IsSafeToHedge(PendingRequest request)
    {
        if (request.Kind == MessageKind.Get) return true;
        if (request is not { CanBeHedged: true, Link: HttpLink link }) return false;
        var level = ((WriteRequest)ProtocolCodec.Decode(request.Kind, request.Body)).W;
        return level == Consistency.Default ? link.HasMajorityWrites : MajorityLevels.Contains(level);
    }

    private Attempts? AttemptsOf(PendingRequest request)
    {
        // A paced key is slow at every owner.
        if (request.Turn != KeyTurn.None) return null;
        if (request.Kind == MessageKind.Get) return _reads;
        return request is { Link: HttpLink, WritesOneKey: true } ? _httpWrites : null;
    }

    private PendingRequest? TakeDue(Attempts attempts, long now)
    {
        while (attempts.Sent.TryPeek(out var number))
        {
            var request = pending.GetValueOrDefault(number);
            if (request is not null && now - request.SentAt < attempts.Policy.DelayMilliseconds) break;
            attempts.Sent.Dequeue();
            if (request is null || !links.CanHedge(request, now) || !IsSafeToHedge(request)) continue;
            if (attempts.Policy.TryHedge(now - request.SentAt)) return request;
        }

        return null;
    }

    private sealed class Attempts(HedgePolicy policy)
    {
        public HedgePolicy Policy => policy;

        /// <summary>The numbers of the first attempts, oldest first. None stays for longer than the hedging delay and a check.</summary>
        public Queue<ulong> Sent { get; } = new();
    }
}
