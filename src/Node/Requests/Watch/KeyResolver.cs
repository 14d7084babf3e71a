using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Receives the results of a <see cref="KeyResolver"/>.</summary>
internal interface IResolverListener
{
    bool IsWatched(ReadOnlyMemory<byte> key);

    /// <summary>Called for every successful read, before its own callbacks.</summary>
    /// <param name="resolved">The result.</param>
    /// <param name="reports">The reports that the read served.</param>
    void OnResolved(ResolvedKey resolved, List<ChangeReport> reports);
}

/// <summary>Turns the members' reports of changed keys into agreed states. Every read that a watch needs goes through it.</summary>
/// <remarks>
/// <para>A key has at most one read in flight, which serves all reports and callers that were waiting when it began. Each read sees a state
/// at least as recent as the previous one (<see cref="AgreedReadOperation"/>), so the results of a key are in order.</para>
/// <para>A read begins as soon as a majority of the owners has reported, because it then finds them in agreement and writes nothing. If
/// fewer report, as when replication is interrupted after a write with W=1, it begins after <see cref="GraceMilliseconds"/>. Reports from
/// the remaining owners are recognized by their hash, so a write normally costs one read.</para>
/// </remarks>
internal sealed class KeyResolver(WatchEnvironment environment, WatchScheduler scheduler, IResolverListener listener)
{
    private const long GraceMilliseconds = 20;
    private const long MaximumBackoffMilliseconds = 2_000;
    private const int ReadLimit = 256;
    private const int CoveredLimit = 8_192;

    private readonly Dictionary<ReadOnlyMemory<byte>, PendingKey> _pending = new(KeyComparer.Instance);
    private readonly Queue<PendingKey> _ready = new();

    /// <summary>The hashes of recent records that a majority reported and a read then covered, and their order for eviction.</summary>
    private readonly HashSet<ulong> _covered = [];
    private readonly Queue<ulong> _coveredOrder = new();
    private int _reads;
    private long _stamp;
    private long _lastJoin;

    /// <summary>The current ring. It must be set before any other call.</summary>
    public Ring Ring { get; set; } = null!;

    /// <summary>Advances a logical clock that orders the starts of reads and of watchers.</summary>
    public long NextStamp() => ++_stamp;

    /// <summary>Returns the stamp of a watcher that starts now. Earlier reads do not reach it, so they cover no further report.</summary>
    public long Join()
    {
        if (_covered.Count > 0) _covered.Clear();
        _coveredOrder.Clear();
        return _lastJoin = NextStamp();
    }

    /// <summary>Reads a key until the report is covered.</summary>
    public void Report(ChangeReport report)
    {
        if (_covered.Contains(report.Hash))
        {
            report.Close();
            return;
        }

        var pending = PendingOf(report.Key);
        pending.Add(report);
        Schedule(pending);
    }

    /// <summary>Reads a key once. The read begins after this call.</summary>
    /// <param name="key">The key.</param>
    /// <param name="logged">The records that members have logged, at most one for each. The result includes them.</param>
    /// <param name="sources">Further nodes to read.</param>
    /// <param name="then">Receives the result or the failure.</param>
    public void Read(
        ReadOnlyMemory<byte> key, List<ChangeReport> logged, ImmutableArray<ReplicaId> sources, Action<ResolvedKey?, RequestFailure?> then)
    {
        var pending = PendingOf(key);
        pending.Sources.AddRange(sources);
        if (!IsAgreed(key, logged)) pending.Sources.AddRange(logged.Select(entry => entry.Source));
        pending.Callers.Add(then);
        Schedule(pending);
    }

    /// <summary>Begins the reads that are ready. Reports that arrive in the same step therefore share one.</summary>
    public void Flush()
    {
        while (_reads < ReadLimit && _ready.TryDequeue(out var pending)) Begin(pending);
    }

    private PendingKey PendingOf(ReadOnlyMemory<byte> key)
    {
        if (!_pending.TryGetValue(key, out var pending)) _pending.Add(key, pending = new PendingKey(key));
        return pending;
    }

    private void Schedule(PendingKey pending)
    {
        if (pending.IsBusy) return;
        if (pending.Callers.Count > 0 || IsMajority(pending.Key, pending.Reports, report => !report.IsRetry))
        {
            MakeReady(pending);
        }
        else if (pending.Reports.Count == 0)
        {
            _pending.Remove(pending.Key);
        }
        else
        {
            var delay = pending.Reports.TrueForAll(report => report.IsRetry) ? pending.BackoffMilliseconds : GraceMilliseconds;
            if (pending.DueAt <= environment.Now + delay) return;
            pending.DueAt = environment.Now + delay;
            scheduler.After(delay, () => OnTimer(pending));
        }
    }

    private void OnTimer(PendingKey pending)
    {
        if (environment.Now < pending.DueAt) return;
        var isWaitingForSources = pending.Reports.TrueForAll(report =>
            report.NeedsSource && !environment.CanReach(report.Source) && Ring.MemberOf(report.Source) is not null);
        if (isWaitingForSources && listener.IsWatched(pending.Key))
        {
            (pending.DueAt, pending.BackoffMilliseconds) = (long.MaxValue, MaximumBackoffMilliseconds);
            Schedule(pending);
        }
        else
        {
            MakeReady(pending);
        }
    }

    private void MakeReady(PendingKey pending)
    {
        (pending.IsBusy, pending.DueAt) = (true, long.MaxValue);
        _ready.Enqueue(pending);
    }

    private void Begin(PendingKey pending)
    {
        var read = new KeyRead(pending, [.. pending.Reports], [.. pending.Callers], NextStamp());
        var sources = SourcesOf(pending);
        pending.Clear();
        if (read.Callers.Length == 0 && !listener.IsWatched(pending.Key))
        {
            foreach (var report in read.Reports) report.Close();
            _pending.Remove(pending.Key);
            return;
        }

        _reads++;
        environment.Meters.WatchReads.Add(1);
        scheduler.Coordinate(new AgreedRead(pending.Key, sources), response =>
        {
            if (response is ContendedRead) ReadThroughRouter(read);
            else End(read, response);
        });
    }

    private ImmutableArray<ReplicaId> SourcesOf(PendingKey pending) => pending is { Reports: [], Sources: [] }
        ? []
        : [.. pending.Reports.Select(report => report.Source).Union(pending.Sources).Where(source => Ring.MemberOf(source) is not null)];

    /// <summary>The router forwards the read to the owner that runs the key's consensus rounds.</summary>
    private void ReadThroughRouter(KeyRead read) => scheduler.Route(new Get(read.Pending.Key), response => End(read, response switch
    {
        // The response may come from an ordinary read, which need not be agreed.
        _ when !Ring.Conflicts.IsStrong(read.Pending.Key.Span) => new StaleRing(Ring.Epoch),
        Found or NotFound => new AgreedState(response as Found),
        _ => response,
    }));

    private void End(KeyRead read, IProtocolMessage response)
    {
        _reads--;
        var (pending, state) = (read.Pending, response as AgreedState);
        var resolved = state is null ? null : new ResolvedKey(pending.Key, state, read.StartedAt);
        if (resolved is not null)
        {
            listener.OnResolved(resolved, read.Reports);
            RememberMajority(read);
        }

        // The unfinished reports go first, because a member's older report holds back its position.
        List<ChangeReport> later = [.. pending.Reports];
        pending.Reports.Clear();
        foreach (var report in read.Reports)
        {
            (report.IsRetry, report.NeedsSource) = (true, state is not null);
            // A lost session makes up for its reports with a replay. Dropping them keeps the retries within the feeds' limits.
            if (state?.Unread.Contains(report.Source) == false || report is { IsCommit: true, IsHoldingPosition: false }) report.Close();
            else later.Insert(0, report);
        }

        foreach (var report in later)
        {
            if (_covered.Contains(report.Hash)) report.Close();
            else pending.Add(report);
        }

        pending.BackoffMilliseconds = pending.Reports.Exists(report => report.IsRetry)
            ? Math.Min(2 * pending.BackoffMilliseconds, MaximumBackoffMilliseconds)
            : GraceMilliseconds;
        foreach (var then in read.Callers) then(resolved, response as RequestFailure);
        pending.IsBusy = false;
        Schedule(pending);
    }

    /// <summary>A record's hash includes its key. If a majority held the record before a read began, the read has covered it.</summary>
    private void RememberMajority(KeyRead read)
    {
        if (read.StartedAt < _lastJoin || read.Reports is not [.., { Hash: not 0 and var hash }]) return;
        if (!IsMajority(read.Pending.Key, read.Reports, report => report.Hash == hash) || !_covered.Add(hash)) return;
        _coveredOrder.Enqueue(hash);
        if (_coveredOrder.Count > CoveredLimit) _covered.Remove(_coveredOrder.Dequeue());
    }

    /// <summary>True if all entries have one record, which a majority holds. A read of any majority then finds it.</summary>
    private bool IsAgreed(ReadOnlyMemory<byte> key, List<ChangeReport> logged) =>
        logged is [{ Hash: not 0 and var hash }, ..] && logged.TrueForAll(entry => entry.Hash == hash)
        && IsMajority(key, logged, _ => true);

    private bool IsMajority(ReadOnlyMemory<byte> key, List<ChangeReport> reports, Func<ChangeReport, bool> counts)
    {
        if (reports.Count == 0) return false;
        foreach (var group in AgreedReadOperation.MajorityOf(Ring, key, environment.Self).Groups)
        {
            if (reports.Count(report => counts(report) && group.Owners.Contains(report.Source)) < group.Required) return false;
        }

        return true;
    }

    private sealed record KeyRead(
        PendingKey Pending, List<ChangeReport> Reports, Action<ResolvedKey?, RequestFailure?>[] Callers, long StartedAt);

    /// <summary>The reports and callers that wait for a key's next read.</summary>
    private sealed class PendingKey(ReadOnlyMemory<byte> key)
    {
        public ReadOnlyMemory<byte> Key => key;

        /// <summary>At most one report from each member.</summary>
        public List<ChangeReport> Reports { get; } = [];

        public List<ReplicaId> Sources { get; } = [];

        public List<Action<ResolvedKey?, RequestFailure?>> Callers { get; } = [];

        /// <summary>True while a read is ready or in flight.</summary>
        public bool IsBusy { get; set; }

        /// <summary>When the key's timer is due; <see cref="long.MaxValue"/> if it has none.</summary>
        public long DueAt { get; set; } = long.MaxValue;

        public long BackoffMilliseconds { get; set; } = GraceMilliseconds;

        /// <summary>Adds a report, or merges it into the member's earlier one.</summary>
        public void Add(ChangeReport report)
        {
            if (Reports.Find(earlier => earlier.Source == report.Source) is not { } earlier)
            {
                Reports.Add(report);
                return;
            }

            (earlier.Hash, earlier.IsRetry, earlier.NeedsSource) = (report.Hash, false, false);
            // The earlier report holds back the member's position for both, unless it has none.
            if (earlier.IsHoldingPosition) report.Close();
            else Reports[Reports.IndexOf(earlier)] = report;
        }

        public void Clear()
        {
            Reports.Clear();
            Sources.Clear();
            Callers.Clear();
        }
    }
}
