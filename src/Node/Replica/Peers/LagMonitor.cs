using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a <see cref="LagMonitor"/> needs from its node.</summary>
/// <param name="Self">This node.</param>
/// <param name="Time">Its clocks.</param>
/// <param name="IsReachable">Whether requests can be sent to a member, which may be this node.</param>
/// <param name="HintsPendingSince">See <see cref="HintIndex.PendingSince"/>.</param>
internal sealed record LagEnvironment(
    ReplicaId Self, TimeProvider Time, Func<ReplicaId, bool> IsReachable, Func<ReplicaId, long?> HintsPendingSince)
{
    /// <summary>A lower bound of the time since this node last heard from a member that is down; zero for any other member.</summary>
    public Func<ReplicaId, TimeSpan> DowntimeOf { get; init; } = _ => TimeSpan.Zero;

    /// <summary>How long a member must be down before the others take over its hints (<see cref="LostHints"/>).</summary>
    public TimeSpan TakeoverAfter { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The number of this start of the node if its previous process has crashed; otherwise 0.</summary>
    public ulong StartAfterCrash { get; init; }
}

/// <summary>Upper bounds of the replication lag between this node's data center and another.</summary>
/// <param name="Inbound">How far this data center is behind the other.</param>
/// <param name="Outbound">How far the other is behind this one.</param>
/// <param name="IsMeasured">False if a member has not reported since this node started. The lag from before that is unknown.</param>
internal readonly record struct DataCenterLag(TimeSpan Inbound, TimeSpan Outbound, bool IsMeasured = true);

/// <summary>Measures the replication lag between data centers, for operators and for clients that want to fail back.</summary>
/// <remarks>
/// <para>The monitor regularly asks every member for the age of the oldest write that it has not delivered to this data center. If a query
/// sent at time T returns the age A, then the member has delivered all writes from before T - A. That <em>watermark</em> is on this node's
/// monotonic clock, so neither clock skew nor a slow link can advance it too far. It stands still while the member does not respond.</para>
/// <para>A hint is younger than its write. Its age is good enough for operators, but a client gets no watermark while hints are
/// pending.</para>
/// <para>A member that is down counts until all reachable members of its data center have taken over its hints (<see cref="LostHints"/>).
/// Their reports then include those hints. One that has crashed and restarted counts until they have delivered them.</para>
/// <para>Sends nothing in a ring with one data center, and has at most one query in flight per member. Thread-safe.</para>
/// </remarks>
internal sealed class LagMonitor
{
    private const long IntervalMilliseconds = 1_000;
    private const long UrgentIntervalMilliseconds = 40;

    /// <summary>Lengthens the interval in a large cluster, so that a node sends at most 40 queries per second.</summary>
    private const long IntervalPerMemberMilliseconds = 25;

    /// <summary>How long a node reports its crash. Without a limit, every later restart of a neighbor would repeat the takeover.</summary>
    private const long CrashReportMilliseconds = 10 * 60_000;

    private readonly LagEnvironment _environment;
    private readonly Lock _gate = new();
    private Dictionary<ReplicaId, LagSource> _sources = [];
    private long _ringEpoch;
    private string _localDataCenter = "";
    private int _localReplicas;
    private int _localQuorum;
    private Dictionary<string, int> _writeQuorums = [];
    private long? _firstTickAt;
    private volatile SendToReplica? _send;

    public LagMonitor(LagEnvironment environment)
    {
        _environment = environment;
        Writes = new RemoteWrites(environment.Time);
        Lost = new LostHints(environment, ShortestOutboundLagOf);
    }

    public RemoteWrites Writes { get; }

    public LostHints Lost { get; }

    private long Now => Monotonic.Milliseconds(_environment.Time);

    /// <summary>Sends later queries through a new actor system.</summary>
    public void Attach(SendToReplica send) => _send = send;

    public void Use(Ring ring)
    {
        // A report that names the new epoch must include the hints of the members that the ring has removed.
        Lost.Use(ring);
        lock (_gate)
        {
            _ringEpoch = ring.Epoch;
            _localDataCenter = ring.DataCenterOf(_environment.Self);
            _localReplicas = ring.ReplicasIn(_localDataCenter);
            _localQuorum = ring.Quorums.MostOf(_localReplicas);
            _writeQuorums = ring.DataCenters
                .ToDictionary(name => name, name => ring.Quorums.Of(ring.Document.WriteQuorum, ring.ReplicasIn(name)));
            var members = ring.DataCenters.Length > 1 ? ring.Members : [];
            var removed = _sources.Values.Where(source => ring.MemberOf(source.Id) is null).ToList();
            _sources = members.ToDictionary(member => member.ReplicaId, SourceOf);
            foreach (var former in removed)
            {
                foreach (var source in _sources.Values) source.RequireEpoch(ring.Epoch);
                foreach (var neighbor in SourcesIn(former.DataCenter)) neighbor.InheritLagOf(former);
            }

            Writes.Use(members.Where(member => member.DataCenter != _localDataCenter).Select(member => member.ReplicaId));
        }
    }

    /// <summary>Sends the queries that are due. Called several times per second.</summary>
    public void Tick()
    {
        Writes.Expire();
        lock (_gate)
        {
            _firstTickAt ??= Now;
            foreach (var dataCenter in _writeQuorums.Keys)
            {
                AdvanceDownMembersIn(dataCenter);
                SettleCrashesIn(dataCenter);
            }
        }

        QueryMembers(isUrgent: false);
    }

    /// <summary>Responds to a member's query.</summary>
    public BacklogReport ReportTo(ReplicaId member, BacklogQuery query)
    {
        BacklogReport report;
        string dataCenter;
        lock (_gate)
        {
            dataCenter = _sources.GetValueOrDefault(member)?.DataCenter ?? _localDataCenter;
            report = new BacklogReport(0, HasHints: false)
            {
                LagMilliseconds = (long)(LagOf(dataCenter)?.Inbound.TotalMilliseconds ?? 0),
                RingEpoch = _ringEpoch,
                StartAfterCrash = Now - _firstTickAt > CrashReportMilliseconds ? 0 : _environment.StartAfterCrash,
            };
        }

        // Read the hints last, so that a write or a takeover that becomes a hint meanwhile is not missed.
        var (losses, takeover) = Lost.Check(dataCenter);
        var writeAge = query.Targets.Select(Writes.AgeOf).DefaultIfEmpty().Max();
        var hintsSince = query.Targets.Select(_environment.HintsPendingSince).Append(takeover?.OldestAt).Min();
        var hintAge = _environment.Time.GetUtcNow().ToUnixTimeMilliseconds() - hintsSince;
        return report with { AgeMilliseconds = Math.Max(writeAge, hintAge ?? 0), HasHints = hintsSince is not null, TakenOver = losses };
    }

    /// <summary>Responds to a client's query.</summary>
    public DataCenterStatus StatusFor(DataCenterQuery query)
    {
        if (query.IsUrgent) QueryMembers(isUrgent: true);
        lock (_gate)
        {
            // Any member may hold some of the client's writes, as a fallback node or because a request was passed on to it.
            var sources = RemoteSourcesOf(query).Union(_sources.Values.Where(IsReachable)).ToList();
            var blocker = sources.Find(source => source.MayHoldHints || source.UnsettledCrash is not null);
            long? lag = blocker is null && sources.Count > 0 ? Now - sources.Min(source => source.DeliveredThrough) : null;
            var isServing = _sources.Count == 0 || ReachableIn(_localDataCenter).Count >= _localQuorum;
            return new DataCenterStatus(_localDataCenter, isServing, query.SentAt - lag)
            {
                Replicas = _localReplicas,
                Obstacle = ObstacleOf(blocker ?? sources.Find(source => !IsReachable(source))),
            };
        }
    }

    /// <summary>Null for the local data center, and for one without members.</summary>
    public DataCenterLag? LagOf(string dataCenter)
    {
        lock (_gate)
        {
            var sources = SourcesIn(dataCenter).ToList();
            if (sources.Count == 0 || dataCenter == _localDataCenter) return null;

            // If all members are unreachable, the last one that was lost has the latest news.
            var reporting = sources.FindAll(IsReachable);
            if (reporting.Count == 0) reporting.Add(sources.MaxBy(source => source.QueriedAt)!);
            return new DataCenterLag(
                Inbound: AgeOf(sources.Min(source => source.DeliveredThrough)),
                Outbound: AgeOf(reporting.Min(source => source.ReceivedThrough)),
                IsMeasured: reporting.TrueForAll(source => source.HasReported));
        }
    }

    /// <summary>The inbound lag, including writes that only members that are down may hold. Null if a member has never reported.</summary>
    public TimeSpan? LongestInboundLag()
    {
        lock (_gate)
        {
            var remote = _sources.Values.Where(source => source.DataCenter != _localDataCenter).ToList();
            if (remote.Count == 0 || !remote.TrueForAll(source => source.HasReported)) return null;
            return AgeOf(remote.Min(source => source.CompleteThrough));
        }
    }

    private static bool HaveTakenOver(List<LagSource> witnesses, LagSource down) =>
        witnesses.Count > 0 && witnesses.TrueForAll(witness => witness.HasTakenOver(new MemberLoss(down.Id)));

    /// <summary>The members of the remote data centers that a client has used, except those whose hints are taken over.</summary>
    private IEnumerable<LagSource> RemoteSourcesOf(DataCenterQuery query)
    {
        var used = _writeQuorums.Keys.Intersect(query.EarlierSources.Add(query.Source)).Where(name => name != _localDataCenter);
        var reachable = used.ToDictionary(name => name, ReachableIn);
        foreach (var (name, neighbors) in reachable)
        {
            // The client has lost sight of a data center that is down, except for the writes that its other ones have received.
            var witnesses = neighbors.Count > 0 || name == query.Source ? neighbors : [.. reachable.Values.SelectMany(members => members)];
            foreach (var source in SourcesIn(name).Where(source => neighbors.Contains(source) || !HaveTakenOver(witnesses, source)))
                yield return source;
        }
    }

    private string ObstacleOf(LagSource? source)
    {
        if (source is null) return "";
        var member = $"{source.Name} in {source.DataCenter}";
        return IsReachable(source)
            ? $"{member} has not delivered all hints to {_localDataCenter} yet"
            : $"{member} is unreachable from {_localDataCenter}, and the other nodes have not taken over its hints yet";
    }

    private void AdvanceDownMembersIn(string dataCenter)
    {
        var witnesses = ReachableIn(dataCenter);
        var down = SourcesIn(dataCenter).Except(witnesses).ToList();
        foreach (var source in down)
        {
            if (!HaveTakenOver(witnesses, source)) continue;
            var hasSurvivingCopies = down.Count < _writeQuorums[dataCenter];
            source.AdvanceTo(witnesses.Min(witness => witness.DeliveredThrough), isComplete: hasSurvivingCopies);
        }
    }

    /// <summary>A local crash costs no hints that matter here.</summary>
    private void SettleCrashesIn(string dataCenter)
    {
        foreach (var source in SourcesIn(dataCenter))
        {
            if (source.UnsettledCrash is not { } crash) continue;
            var witnesses = ReachableIn(dataCenter);
            var isDelivered = witnesses.Count > 0
                && witnesses.TrueForAll(witness => witness.HasTakenOver(crash) && !witness.MayHoldHints);
            if (isDelivered || dataCenter == _localDataCenter) source.SettleCrash();
        }
    }

    /// <summary>Every report gives an upper bound, so the one with the latest watermark is the best.</summary>
    private TimeSpan ShortestOutboundLagOf(string dataCenter)
    {
        lock (_gate) return SourcesIn(dataCenter).Select(source => AgeOf(source.ReceivedThrough)).DefaultIfEmpty().Min();
    }

    private void QueryMembers(bool isUrgent)
    {
        if (_send is not { } send) return;
        List<LagSource> due;
        BacklogQuery query;
        lock (_gate)
        {
            if (_sources.Count == 0) return;
            var regularInterval = Math.Max(IntervalMilliseconds, _sources.Count * IntervalPerMemberMilliseconds);
            var dueAt = Now - (isUrgent ? UrgentIntervalMilliseconds : regularInterval);
            due = [.. _sources.Values.Where(source => !source.IsQueryPending && source.QueriedAt <= dueAt && IsReachable(source))];
            query = new BacklogQuery([.. ReachableIn(_localDataCenter).Select(source => source.Id)]);
            foreach (var source in due) source.BeginQuery(Now);
        }

        foreach (var source in due) _ = QueryAsync(source, query, send);
    }

    private async Task QueryAsync(LagSource source, BacklogQuery query, SendToReplica send)
    {
        BacklogReport? report = null;
        try
        {
            report = source.Id == _environment.Self
                ? ReportTo(source.Id, query)
                : await send(source.Id, query, CancellationToken.None).ConfigureAwait(false) as BacklogReport;
        }
        finally
        {
            lock (_gate) source.EndQuery(report);
        }

        if (report is { StartAfterCrash: > 0 }) Lost.OnCrashReported(source.Id, report.StartAfterCrash);
    }

    private LagSource SourceOf(RingMember member)
    {
        if (_sources.TryGetValue(member.ReplicaId, out var known) && known.DataCenter == member.DataCenter) return known;
        var source = new LagSource(member, Now);
        source.RequireEpoch(_ringEpoch);
        return source;
    }

    private IEnumerable<LagSource> SourcesIn(string dataCenter) => _sources.Values.Where(source => source.DataCenter == dataCenter);

    private List<LagSource> ReachableIn(string dataCenter) => [.. SourcesIn(dataCenter).Where(IsReachable)];

    private bool IsReachable(LagSource source) => _environment.IsReachable(source.Id);

    private TimeSpan AgeOf(long watermark) => TimeSpan.FromMilliseconds(Math.Max(0, Now - watermark));
}
