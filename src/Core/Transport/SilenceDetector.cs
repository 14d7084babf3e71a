namespace AkkaKv.Protocol;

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
/// <para>A node stays silent until its round-trip time has settled, which shows that it has worked off its backlog.</para>
/// <para>A pure state machine; not thread-safe. Times are monotonic milliseconds. Each node has at most one probe outstanding.</para>
/// </remarks>
/// <typeparam name="TNode">Identifies a node.</typeparam>
/// <param name="limit">How long a node may leave requests without any response.</param>
/// <param name="connected">Returns the nodes that can be probed.</param>
/// <param name="probe">Sends a probe, which replaces the node's previous one. It must not call back.</param>
/// <param name="changed">Called with true when a node becomes silent, and with false when it no longer is.</param>
internal sealed class SilenceDetector<TNode>(
    long limit, Func<IEnumerable<TNode>> connected, Action<TNode> probe, Action<TNode, bool> changed)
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
    private int _silentCount;

    public bool IsSilent(TNode node) => _silentCount > 0 && _byNode.TryGetValue(node, out var watch) && watch.IsSilent;

    /// <summary>Reports that requests are waiting for a node. Call it before each <see cref="Tick"/> for as long as they do.</summary>
    public void Expect(TNode node) => WatchOf(node).IsExpected = true;

    /// <summary>Probes a node without the usual delay.</summary>
    public void ProbeNow(TNode node, long now)
    {
        Advance(now);
        var watch = WatchOf(node);
        watch.ProbingSince ??= _running;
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
        SetSilent(watch, false);
    }

    /// <summary>Reports that some node has rejected a request for overload.</summary>
    public void Overloaded(long now) => _overloadedUntil = now + (ExpiryFactor * limit);

    /// <summary>Forgets a node whose connection was lost.</summary>
    public void Forget(TNode node)
    {
        if (!_byNode.Remove(node, out var watch)) return;
        _watches.Remove(watch);
        SetSilent(watch, false);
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
        if (watch.IsSilent)
        {
            TryProbe(watch, now);
            return;
        }

        if (!isExpected)
        {
            watch.QuietSince = watch.ProbingSince = null;
            return;
        }

        watch.QuietSince ??= _running;
        if (_running - watch.QuietSince >= limit / 4) watch.ProbingSince ??= _running;
        if (watch.ProbingSince is not { } since) return;
        TryProbe(watch, now);

        var verdictAt = since + Math.Max(3 * limit / 4, 2 * watch.RoundTrip);
        var witnessesAt = verdictAt - (limit / 4);
        if (_running < witnessesAt || now < _overloadedUntil) return;
        if (_witnessedAt < witnessesAt) ProbeWitnesses(now);
        else if (_running >= verdictAt) SetSilent(watch, true);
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

    private void SetSilent(Watch watch, bool isSilent)
    {
        if (watch.IsSilent == isSilent) return;
        watch.IsSilent = isSilent;
        _silentCount += isSilent ? 1 : -1;
        changed(watch.Node, isSilent);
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

        public bool IsSilent { get; set; }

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
    }
}
