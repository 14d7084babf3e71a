namespace AkkaKv.Protocol;

/// <summary>Finds the requests that a client hedges before their node is found to be silent. Not thread-safe.</summary>
/// <remarks>
/// <code>
/// Request                           Hedged after           Only if
/// A get                             HedgePolicy
/// A write on a lane                 WriteHedgePolicy       its node is stalled, and the key's other owners are healthy
/// A write over HTTP                 WriteHedgePolicy       its endpoint has been quiet, and another one has responded
/// A write over HTTP, at the latest  HedgePolicy, 200 ms
/// </code>
/// <para>The last rule is for load balancers, behind which a client cannot observe the node that has the write.</para>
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
    private readonly WriteHedgePolicy _writes = new((long)settings.FailoverAfter.TotalMilliseconds);

    /// <summary>The writes whose node may be stalled, oldest first. None stays for longer than the delay and a check.</summary>
    private readonly Queue<ulong> _suspectWrites = new();

    /// <summary>Returns the time after which a node is stalled, or null while no write could leave it.</summary>
    public long? UpdateStallLimit(long now)
    {
        _writes.Expire(now);
        return _writes.IsWarm && links.Owners is { WriteQuorum: > 0 } ? _writes.DelayMilliseconds : null;
    }

    public void OnSent(PendingRequest request)
    {
        if (request.Attempts != 1 || AttemptsOf(request) is not { Policy.HasBudget: true } attempts) return;
        attempts.Sent.Enqueue(request.Number);
        if (attempts == _httpWrites) _suspectWrites.Enqueue(request.Number);
    }

    /// <summary>Considers the writes that a stalled node has. Further ones avoid it (<see cref="CanBypass"/>).</summary>
    public void OnStalled(LaneLink lane)
    {
        var writes = pending.Values.Where(request => request is { IsSent: true, WritesOneKey: true } && request.Link == lane);
        foreach (var write in writes.OrderBy(write => write.SentAt)) _suspectWrites.Enqueue(write.Number);
    }

    /// <summary>Records the latency of a request that has just succeeded, unless a hedge has overtaken its first attempt.</summary>
    public void OnSucceeded(PendingRequest request)
    {
        if (request.Hedged is { Response: null }) return;
        var latency = request.Link!.LastReceivedAt - request.SentAt;
        AttemptsOf(request)?.Policy.RecordLatency(latency);
        if (IsUnpacedWrite(request)) _writes.RecordLatency(latency);
    }

    public void OnOverloaded(long now)
    {
        _reads.Policy.OnOverloaded();
        _httpWrites.Policy.OnOverloaded();
        _writes.OnOverloaded(now);
    }

    /// <summary>Returns a request that must be hedged now, and charges the hedge. Returns null if there is no further one.</summary>
    public PendingRequest? TakeDue(long now) => TakeDue(_reads, now) ?? TakeStalledWrite(now) ?? TakeDue(_httpWrites, now);

    /// <summary>True if a link's node is stalled, and a write should go to the key's next owner instead.</summary>
    /// <remarks>
    /// Not while another owner is missing or starting, as in a rolling restart. The hedge would then wait for that owner, or depend on a
    /// fallback node, whose retry mark a later write may not find.
    /// </remarks>
    public bool CanBypass(PendingRequest request, NodeLink link, long now)
    {
        if (!link.IsStalled || !IsUnpacedWrite(request) || links.Owners is not { WriteQuorum: > 0 } ring) return false;
        var owners = ring.Of(request.Token);
        foreach (var owner in owners)
        {
            if (!owner.IsOpen || !owner.SlowStart.HasEnded(now)) return false;
            if (owner != link && (owner.IsStalled || now < owner.AvoidUntil)) return false;
        }

        return WriteHedgePolicy.Covers(WriteOf(request), owners.Length, ring.WriteQuorum);
    }

    /// <summary>A paced key is slow at every owner.</summary>
    private static bool IsUnpacedWrite(PendingRequest request) => request is { WritesOneKey: true, Turn: KeyTurn.None };

    private static WriteRequest WriteOf(PendingRequest request) => (WriteRequest)ProtocolCodec.Decode(request.Kind, request.Body);

    /// <summary>A node cannot tell the age of an HTTP request, so only intersecting quorums make a late attempt harmless.</summary>
    private static bool IsSafeToHedge(PendingRequest request)
    {
        if (request.Kind == MessageKind.Get) return true;
        if (request is not { IsFirstAttempt: true, Link: HttpLink link }) return false;
        var level = WriteOf(request).W;
        return level == Consistency.Default ? link.HasMajorityWrites : MajorityLevels.Contains(level);
    }

    private Attempts? AttemptsOf(PendingRequest request)
    {
        if (request is { Kind: MessageKind.Get, Turn: KeyTurn.None }) return _reads;
        return request.Link is HttpLink && IsUnpacedWrite(request) ? _httpWrites : null;
    }

    private PendingRequest? TakeDue(Attempts attempts, long now)
    {
        while (TakeOlderThan(attempts.Sent, attempts.Policy.DelayMilliseconds, now) is { } request)
        {
            if (links.CanHedge(request, now) && IsSafeToHedge(request) && attempts.Policy.TryHedge(now - request.SentAt)) return request;
        }

        return null;
    }

    private PendingRequest? TakeStalledWrite(long now)
    {
        while (TakeOlderThan(_suspectWrites, _writes.DelayMilliseconds, now) is { } write)
        {
            var isStalled = write.Link is HttpLink endpoint ? IsAtQuietEndpoint(write, endpoint, now) : CanBypass(write, write.Link!, now);
            if (isStalled && write.IsFirstAttempt && links.CanHedge(write, now) && _writes.TryHedge(now - write.SentAt, now)) return write;
        }

        return null;
    }

    /// <summary>Endpoints are not probed, so a response from another one stands in for a witness.</summary>
    private bool IsAtQuietEndpoint(PendingRequest write, HttpLink endpoint, long now)
    {
        if (endpoint.LastResponseAt > write.SentAt || endpoint.DataCenter is not null) return false;
        var since = now - (_writes.DelayMilliseconds / 2);
        return links.All.Any(link => link is HttpLink && link.LastResponseAt >= since)
            && IsSafeToHedge(write)
            && WriteOf(write) is (Put or Delete or MergeableUpdate) and { Condition.Kind: WriteConditionKind.None };
    }

    /// <summary>Removes and returns the oldest attempt that is still in flight, if it has reached an age.</summary>
    private PendingRequest? TakeOlderThan(Queue<ulong> numbers, long ageMilliseconds, long now)
    {
        while (numbers.TryPeek(out var number))
        {
            var request = pending.GetValueOrDefault(number);
            if (request is not null && now - request.SentAt < ageMilliseconds) return null;
            numbers.Dequeue();
            if (request is not null) return request;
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
