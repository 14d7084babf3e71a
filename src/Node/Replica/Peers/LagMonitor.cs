using System.Collections.Immutable;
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
    /// <summary>Whether a member's release supports <see cref="BacklogQuery"/>.</summary>
    public Func<ReplicaId, bool> ReportsBacklog { get; init; } = _ => true;

    /// <summary>Whether a member may hold hints for this node. This is all that an earlier release reports.</summary>
    public Func<ReplicaId, bool> MayHoldHints { get; init; } = _ => false;

    /// <summary>A lower bound of the time since this node last heard from a member that is down; zero for any other member.</summary>
    public Func<ReplicaId, TimeSpan> DowntimeOf { get; init; } = _ => TimeSpan.Zero;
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
/// <para>Sends nothing in a ring with one data center, and has at most one query in flight per member. Thread-safe.</para>
/// </remarks>
internal sealed class LagMonitor(LagEnvironment environment)
{
    private const long IntervalMilliseconds = 1_000;
    private const long UrgentIntervalMilliseconds = 40;

    /// <summary>Lengthens the interval in a large cluster, so that a node sends at most 40 queries per second.</summary>
    private const long IntervalPerMemberMilliseconds = 25;

    private readonly Lock _gate = new();
    private Dictionary<ReplicaId, Source> _sources = [];
    private string _localDataCenter = "";
    private int _localQuorum;
    private Dictionary<string, int> _writeQuorums = [];
    private volatile SendToReplica? _send;

    public RemoteWrites Writes { get; } = new(environment.Time);

    private long Now => Monotonic.Milliseconds(environment.Time);

    private IEnumerable<Source> ReachableLocalSources => SourcesIn(_localDataCenter).Where(IsReachable);

    /// <summary>Sends later queries through a new actor system.</summary>
    public void Attach(SendToReplica send) => _send = send;

    public void Use(Ring ring)
    {
        lock (_gate)
        {
            _localDataCenter = ring.DataCenterOf(environment.Self);
            _localQuorum = ring.Quorums.MostOf(ring.ReplicasIn(_localDataCenter));
            _writeQuorums = ring.DataCenters
                .ToDictionary(name => name, name => ring.Quorums.Of(ring.Document.WriteQuorum, ring.ReplicasIn(name)));
            var members = ring.DataCenters.Length > 1 ? ring.Members : [];
            _sources = members.ToDictionary(member => member.ReplicaId, SourceOf);
            Writes.Use(members.Where(member => member.DataCenter != _localDataCenter).Select(member => member.ReplicaId));
        }
    }

    /// <summary>Sends the queries that are due. Called several times per second.</summary>
    public void Tick()
    {
        Writes.Expire();
        QueryMembers(isUrgent: false);
    }

    /// <summary>Responds to a member's query.</summary>
    public BacklogReport ReportTo(ReplicaId member, BacklogQuery query)
    {
        // Read the writes before the hints, so that a write that becomes a hint meanwhile is not missed.
        var writeAge = query.Targets.Select(Writes.AgeOf).DefaultIfEmpty().Max();
        var hintsSince = query.Targets.Min(environment.HintsPendingSince);
        var hintAge = environment.Time.GetUtcNow().ToUnixTimeMilliseconds() - hintsSince;
        lock (_gate)
        {
            var lag = _sources.TryGetValue(member, out var source) ? LagOf(source.DataCenter) : null;
            return new BacklogReport(Math.Max(writeAge, hintAge ?? 0), HasHints: hintsSince is not null)
            {
                LagMilliseconds = (long)(lag?.Inbound.TotalMilliseconds ?? 0),
                Downtimes = [.. SourcesIn(_localDataCenter).Select(DowntimeOf).Where(down => down.Milliseconds > 0)],
            };
        }
    }

    /// <summary>Responds to a client's query.</summary>
    public DataCenterStatus StatusFor(DataCenterQuery query)
    {
        if (query.IsUrgent) QueryMembers(isUrgent: true);
        lock (_gate)
        {
            var local = ReachableLocalSources.ToList();
            // A remote member that is down may hold the client's writes as hints, unless it was down before the client arrived. So may a
            // local fallback node.
            var downtime = DowntimeIn(query.Source);
            var sources = SourcesIn(query.Source).Where(source => downtime is null || IsReachable(source)).Concat(local).ToList();
            var isKnown = sources.Count > 0 && sources.TrueForAll(source => !source.MayHoldHints);
            long? lag = isKnown ? Now - sources.Min(source => source.DeliveredThrough) : null;
            var isServing = _sources.Count == 0 || local.Count >= _localQuorum;
            return new DataCenterStatus(_localDataCenter, isServing, query.SentAt - lag) { DowntimeMilliseconds = downtime };
        }
    }

    /// <summary>Null for the local data center, and for one without members.</summary>
    public DataCenterLag? LagOf(string dataCenter)
    {
        lock (_gate)
        {
            var sources = SourcesIn(dataCenter).ToList();
            if (sources.Count == 0 || dataCenter == _localDataCenter) return null;

            // Single failed members are reported as such. If all are unreachable, the outage began when the last one was lost.
            var reachable = sources.FindAll(IsReachable);
            if (reachable.Count == 0) reachable.Add(sources.MaxBy(source => source.QueriedAt)!);
            return new DataCenterLag(
                Inbound: AgeOf(reachable.Min(source => source.DeliveredThrough)),
                Outbound: AgeOf(reachable.Min(source => source.ReceivedThrough)),
                IsMeasured: reachable.TrueForAll(source => source.HasReported));
        }
    }

    /// <summary>The inbound lag behind all remote members, including those that are down. Null if one has never reported.</summary>
    public TimeSpan? LongestInboundLag()
    {
        lock (_gate)
        {
            var remote = _sources.Values.Where(source => source.DataCenter != _localDataCenter).ToList();
            if (remote.Count == 0 || !remote.TrueForAll(source => source.HasReported)) return null;
            return AgeOf(remote.Min(source => source.DeliveredThrough));
        }
    }

    /// <summary>For how long a data center's unreachable members have coordinated no write; null if none is known to be down.</summary>
    /// <remarks>If they are fewer than W, every such write has also reached one of the others, which has then heard from them.</remarks>
    private long? DowntimeIn(string dataCenter)
    {
        var members = SourcesIn(dataCenter).ToLookup(IsReachable);
        var down = members[false].ToList();
        if (down.Count == 0 || down.Count >= _writeQuorums.GetValueOrDefault(dataCenter)) return null;
        var downtimes = members[true].SelectMany(witness => down.Select(member => witness.DowntimeOf(member.Id)));
        return downtimes.DefaultIfEmpty().Min() is > 0 and var shortest ? shortest : null;
    }

    private void QueryMembers(bool isUrgent)
    {
        if (_send is not { } send) return;
        List<Source> due;
        BacklogQuery query;
        lock (_gate)
        {
            if (_sources.Count == 0) return;
            var regularInterval = Math.Max(IntervalMilliseconds, _sources.Count * IntervalPerMemberMilliseconds);
            var dueAt = Now - (isUrgent ? UrgentIntervalMilliseconds : regularInterval);
            due = [.. _sources.Values.Where(source => !source.IsQueryPending && source.QueriedAt <= dueAt && IsReachable(source))];
            query = new BacklogQuery([.. ReachableLocalSources.Select(source => source.Id)]);
            foreach (var source in due) source.BeginQuery(Now);
        }

        foreach (var source in due) _ = QueryAsync(source, query, send);
    }

    private async Task QueryAsync(Source source, BacklogQuery query, SendToReplica send)
    {
        BacklogReport? report = null;
        try
        {
            if (source.Id == environment.Self)
                report = ReportTo(source.Id, query);
            else if (environment.ReportsBacklog(source.Id))
                report = await send(source.Id, query, CancellationToken.None).ConfigureAwait(false) as BacklogReport;
            else if (!environment.MayHoldHints(source.Id))
                report = new BacklogReport(0, HasHints: false);
        }
        finally
        {
            lock (_gate) source.EndQuery(report);
        }
    }

    private Source SourceOf(RingMember member) =>
        _sources.TryGetValue(member.ReplicaId, out var known) && known.DataCenter == member.DataCenter
            ? known
            : new Source(member.ReplicaId, member.DataCenter, Now);

    private IEnumerable<Source> SourcesIn(string dataCenter) => _sources.Values.Where(source => source.DataCenter == dataCenter);

    private bool IsReachable(Source source) => environment.IsReachable(source.Id);

    private MemberDowntime DowntimeOf(Source source) => new(source.Id, (long)environment.DowntimeOf(source.Id).TotalMilliseconds);

    private TimeSpan AgeOf(long watermark) => TimeSpan.FromMilliseconds(Math.Max(0, Now - watermark));

    /// <summary>A member's watermarks. Until it reports, they are the time at which this process first knew of it.</summary>
    private sealed class Source(ReplicaId id, string dataCenter, long knownSince)
    {
        /// <summary>A year. It keeps the report of a member with a broken clock from overflowing.</summary>
        private const long LongestAgeMilliseconds = 365L * 24 * 60 * 60 * 1_000;

        private ImmutableArray<MemberDowntime> _downtimes = [];

        public ReplicaId Id => id;

        public string DataCenter => dataCenter;

        /// <summary>The member has delivered its earlier writes to this data center.</summary>
        public long DeliveredThrough { get; private set; } = knownSince;

        /// <summary>The member's data center has received the earlier writes of this one.</summary>
        public long ReceivedThrough { get; private set; } = knownSince;

        public bool MayHoldHints { get; private set; } = true;

        public bool HasReported { get; private set; }

        public long QueriedAt { get; private set; } = long.MinValue;

        public bool IsQueryPending { get; private set; }

        /// <summary>For how many milliseconds another member was down at this one's latest report; 0 if it was not.</summary>
        public long DowntimeOf(ReplicaId member) => _downtimes.FirstOrDefault(down => down.Member == member)?.Milliseconds ?? 0;

        public void BeginQuery(long now)
        {
            Invariant.Assert(!IsQueryPending);
            IsQueryPending = true;
            QueriedAt = now;
        }

        public void EndQuery(BacklogReport? report)
        {
            Invariant.Assert(IsQueryPending);
            IsQueryPending = false;
            if (report is null) return;
            DeliveredThrough = QueriedAt - Math.Min(report.AgeMilliseconds, LongestAgeMilliseconds);
            ReceivedThrough = QueriedAt - Math.Min(report.LagMilliseconds, LongestAgeMilliseconds);
            MayHoldHints = report.HasHints;
            HasReported = true;
            _downtimes = report.Downtimes;
        }
    }
}
