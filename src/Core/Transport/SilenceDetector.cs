namespace AkkaKv.Protocol;

/// <summary>The verdict of a <see cref="SilenceDetector{TNode}"/> on a node.</summary>
internal enum Responsiveness
{
    Responsive,

    /// <summary>Probably paused. Only the writes that <see cref="WriteHedgePolicy"/> covers go elsewhere.</summary>
    Stalled,

    /// <summary>All requests go elsewhere.</summary>
    Silent,
}

/// <summary>
/// Detects, much sooner than the failure detector, that one node has stopped responding while others still respond. Its owner then sends
/// that node's requests elsewhere. A slow request proves nothing, so the verdict rests on probes, which a node answers immediately.
/// </summary>
/// <remarks>
/// <code>
/// 0            requests are in flight to the node, and nothing arrives from it
/// 1/4 limit    probe the node
/// 3/4 limit    probe other nodes, as witnesses
/// limit        the node is silent if a witness has answered
/// </code>
/// <para>A witness must answer a probe that was sent later than the node's. That does not happen if the whole cluster is slow, or if this
/// process is cut off. Time during which this process was paused does not count, and a distant node gets twice its round-trip time. No
/// node becomes silent while the cluster rejects requests for overload, because moving requests would add to the load.</para>
/// <para>The same test with the shorter <see cref="StallLimit"/> finds that a node is stalled. It probes after half of that limit.</para>
/// <para>A node stays silent or stalled until its round-trip time has settled, which shows that it has worked off its backlog.</para>
/// <para>A pure state machine; not thread-safe. Times are monotonic milliseconds. Each node has at most one probe outstanding.</para>
/// </remarks>
/// <typeparam name="TNode">Identifies a node.</typeparam>
/// <param name="limit">How long a node may leave requests without any response.</param>
/// <param name="connected">Returns the nodes that can be probed.</param>
/// <param name="probe">Sends a probe, which replaces the node's previous one. It must not call back.</param>
/// <param name="changed">Called when the verdict on a node changes.</param>
internal sealed class SilenceDetector<TNode>(
    long limit, Func<IEnumerable<TNode>> connected, Action<TNode> probe, Action<TNode, Responsiveness> changed)
    where TNode : notnull
{
    /// <summary>
    /// Owners use the detector only after this many requests. A new cluster compiles its code during the first ones, and the node that
    /// does so looks as if it hung.
    /// </summary>
    public const int WarmUpRequests = 20;

    private const int WitnessesPerTick = 2;

    /// <summary>After this many limits, a probe counts as lost and an overload rejection as outdated.</summary>
    private const int ExpiryFactor = 5;

    private readonly Dictionary<TNode, Watch> _byNode = [];
    private readonly List<Watch> _watches = [];

    /// <summary>The time for which this process has run. A gap between two readings adds at most a fifth of the limit.</summary>
    private long _running;
    private long _readAt;

    /// <summary>When the newest probe that any node has answered was sent, in running time.</summary>
    private long _witnessedAt = -1;
    private long _overloadedUntil = long.MinValue;
    private int _unresponsiveCount;

    /// <summary>How long a node may leave requests without any response before it is stalled; null for no such verdicts.</summary>
    public long? StallLimit { get; set; }

    public bool IsAnyUnresponsive => _unresponsiveCount > 0;

    public Responsiveness VerdictOn(TNode node) =>
        IsAnyUnresponsive && _byNode.TryGetValue(node, out var watch) ? watch.Verdict : Responsiveness.Responsive;

    public bool IsSilent(TNode node) => VerdictOn(node) == Responsiveness.Silent;

    /// <summary>Reports that requests are waiting for a node. Call it before each <see cref="Tick"/> for as long as they do.</summary>
    public void Expect(TNode node) => WatchOf(node).IsExpected = true;

    /// <summary>Probes a node without the usual delay.</summary>
    public void ProbeNow(TNode node, long now)
    {
        Advance(now);
        var watch = WatchOf(node);
        watch.QuietSince ??= _running;
        watch.ProbingSince ??= _running;
        TryProbe(watch, now);
    }

    /// <summary>Probes a node that has left someone else's request unanswered for some time.</summary>
    public void Suspect(TNode node, long quietMilliseconds, long now)
    {
        Advance(now);
        var watch = WatchOf(node);
        watch.QuietSince ??= _running - quietMilliseconds;
        TryProbe(watch, now);
    }

    /// <summary>Reports any message from a node.</summary>
    public void Heard(TNode node)
    {
        if (_byNode.TryGetValue(node, out var watch)) watch.QuietSince = watch.ProbingSince = null;
    }

    /// <summary>Reports the answer to a node's latest probe.</summary>
    public void ProbeAnswered(TNode node, long now)
    {
        if (!_byNode.TryGetValue(node, out var watch) || watch.Probe is not var (sentAt, sentAtRunning)) return;
        (watch.Probe, watch.QuietSince, watch.ProbingSince) = (null, null, null);
        _witnessedAt = Math.Max(_witnessedAt, sentAtRunning);
        var (sample, previous) = (now - sentAt, watch.LastSample);
        watch.LastSample = sample;
        if (sample > limit / 4 && Math.Max(sample, previous) > 2 * Math.Min(sample, previous))
        {
            // One long round trip may have been a pause rather than distance, so measure again.
            Advance(now);
            TryProbe(watch, now);
            return;
        }

        watch.RoundTrip = sample;
        watch.ShortestRoundTrip = Math.Min(watch.ShortestRoundTrip ?? sample, sample);
        SetVerdict(watch, Responsiveness.Responsive);
    }

    /// <summary>Reports that some node has rejected a request for overload.</summary>
    public void Overloaded(long now) => _overloadedUntil = now + (ExpiryFactor * limit);

    /// <summary>Forgets a node whose connection was lost.</summary>
    public void Forget(TNode node)
    {
        if (!_byNode.Remove(node, out var watch)) return;
        _watches.Remove(watch);
        SetVerdict(watch, Responsiveness.Responsive);
    }

    /// <summary>Sends probes and reaches verdicts. Call it at least five times per limit while there are requests.</summary>
    public void Tick(long now)
    {
        Advance(now);
        // Checking a node can add others to the list.
        for (var index = 0; index < _watches.Count; index++) Check(_watches[index], now);
    }

    private void Check(Watch watch, long now)
    {
        var isExpected = watch.IsExpected;
        watch.IsExpected = false;
        if (watch.Verdict != Responsiveness.Responsive) TryProbe(watch, now);
        if (watch.Verdict == Responsiveness.Silent) return;

        // The requests of a stalled node go elsewhere, but it must still become silent.
        if (!isExpected && watch.Verdict == Responsiveness.Responsive)
        {
            watch.QuietSince = watch.ProbingSince = null;
            return;
        }

        var quietSince = watch.QuietSince ??= _running;
        if (watch.Verdict == Responsiveness.Responsive && StallLimit is { } stallLimit) CheckStall(watch, quietSince, stallLimit, now);
        if (_running - quietSince >= limit / 4) watch.ProbingSince ??= _running;
        if (watch.ProbingSince is not { } since) return;
        TryProbe(watch, now);

        var verdictAt = since + Math.Max(3 * limit / 4, 2 * watch.RoundTrip);
        if (IsWitnessed(verdictAt - (limit / 4), now) && _running >= verdictAt) SetVerdict(watch, Responsiveness.Silent);
    }

    private void CheckStall(Watch watch, long quietSince, long stallLimit, long now)
    {
        var probeAt = quietSince + (stallLimit / 2);
        if (_running < probeAt) return;
        TryProbe(watch, now);

        var since = Math.Max(probeAt, watch.Probe!.Value.SentAtRunning);
        var verdictAt = since + Math.Max(stallLimit / 2, 2 * (watch.ShortestRoundTrip ?? 0));
        if (IsWitnessed(verdictAt - (stallLimit / 4), now) && _running >= verdictAt) SetVerdict(watch, Responsiveness.Stalled);
    }

    /// <summary>True if some node has answered a probe that was sent at or after a running time. Sends such probes if none has.</summary>
    private bool IsWitnessed(long since, long now)
    {
        if (_running < since || now < _overloadedUntil) return false;
        if (_witnessedAt >= since) return true;
        ProbeWitnesses(now);
        return false;
    }

    private void ProbeWitnesses(long now)
    {
        var left = WitnessesPerTick;
        foreach (var node in connected())
        {
            if (TryProbe(WatchOf(node), now) && --left == 0) return;
        }
    }

    private bool TryProbe(Watch watch, long now)
    {
        if (now - watch.Probe?.SentAt < Math.Max(ExpiryFactor * limit, 4 * watch.RoundTrip)) return false;
        watch.Probe = (now, _running);
        probe(watch.Node);
        return true;
    }

    private void SetVerdict(Watch watch, Responsiveness verdict)
    {
        if (watch.Verdict == verdict) return;
        if (watch.Verdict == Responsiveness.Responsive) _unresponsiveCount++;
        if (verdict == Responsiveness.Responsive) _unresponsiveCount--;
        watch.Verdict = verdict;
        changed(watch.Node, verdict);
    }

    private void Advance(long now)
    {
        _running += Math.Clamp(now - _readAt, 0, Math.Max(1, limit / 5));
        _readAt = now;
    }

    private Watch WatchOf(TNode node)
    {
        if (_byNode.TryGetValue(node, out var watch)) return watch;
        _watches.Add(_byNode[node] = watch = new Watch(node));
        return watch;
    }

    private sealed class Watch(TNode node)
    {
        public TNode Node { get; } = node;

        public bool IsExpected { get; set; }

        public Responsiveness Verdict { get; set; }

        /// <summary>Since when requests have waited without any message from the node, in running time.</summary>
        public long? QuietSince { get; set; }

        /// <summary>Since when a probe has waited without any message from the node, in running time.</summary>
        public long? ProbingSince { get; set; }

        /// <summary>The outstanding probe.</summary>
        public (long SentAt, long SentAtRunning)? Probe { get; set; }

        /// <summary>The round-trip time of the latest probe.</summary>
        public long LastSample { get; set; }

        /// <summary>The latest round-trip time that was short, or similar to the one before it.</summary>
        public long RoundTrip { get; set; }

        /// <summary>The node's distance. The latest round trip may include a pause that was too short to be measured again.</summary>
        public long? ShortestRoundTrip { get; set; }
    }
}
