using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Serves all watches of a node. <c>README.md</c> explains the protocol.</summary>
/// <remarks>
/// <code>
/// ChangeLog ---> ChangeFeed ---> KeyResolver ---> WatchTopic ---> Watcher
/// (each owner)   (per member)    (agreed read)    (per filter)    (per client)
///                                     ^                              |
///                                     +--------- PageReader &lt;--------+  listings and replays
/// </code>
/// <para>The hub has no threads, sockets or timers: an actor drives it in production, and the simulation drives it from a seed. The driver
/// calls <see cref="Flush"/> after any other calls, and again at <see cref="DueAt"/>. Not thread-safe.</para>
/// </remarks>
internal sealed class WatchHub : IFeedListener, IResolverListener
{
    private const long SweepMilliseconds = 1_000;

    /// <summary>How often the states that replays have delivered are aged, if their number does not cause it.</summary>
    private const long AgingMilliseconds = 60_000;

    private static readonly NotReady Isolated = new("it cannot reach a majority of the nodes in its data center");
    private static readonly NotReady Stalled = new("it cannot reach a majority of the owners of a watched key");

    private readonly WatchEnvironment _environment;
    private readonly WatchContext _context;
    private readonly FilterIndex<WatchTopic> _topics = new();
    private readonly EventBuffer _buffer;
    private readonly ExpiryBudget _expiryBudget;
    private readonly StallDetector _stalls;
    private readonly LogHandover _handover;
    private readonly List<WatchTopic> _matches = [];

    /// <summary>The topics whose watchers may have something to receive.</summary>
    private readonly HashSet<WatchTopic> _changed = [];
    private Ring? _ring;
    private long _sweepAt;
    private long _agingAt;

    /// <summary>Since when this node has served watches without reaching a majority; null if it reaches one.</summary>
    private long? _isolatedSince;

    public WatchHub(WatchEnvironment environment, IWatchPort port)
    {
        _environment = environment;
        _context = new WatchContext(environment, port, this, this);
        _buffer = new EventBuffer(environment.Settings.BufferBytes);
        _expiryBudget = new ExpiryBudget(environment.Settings.MaxExpiries);
        _stalls = new StallDetector(environment);
        _handover = new LogHandover(environment, _context.Scheduler);
    }

    /// <summary>The number of open watches.</summary>
    public int Count { get; private set; }

    /// <summary>True if this node is leaving, and another member has its change log.</summary>
    public bool HasHandedOver => _handover.IsDone;

    /// <summary>When <see cref="Flush"/> is next due, in monotonic milliseconds; <see cref="long.MaxValue"/> for never.</summary>
    public long DueAt => Math.Min(_context.Scheduler.DueAt, Count > 0 || _context.Scheduler.HasCalls ? _sweepAt : long.MaxValue);

    /// <summary>Starts a watch. Returns null if the consumer has received a failure instead.</summary>
    public Watcher? Open(WatchKeys request, IWatchConsumer consumer)
    {
        var filter = new KeyFilter(request.Key.ToArray(), request.IsPrefix);
        ResumeToken? token = null;
        var failure = Validate(filter, request.Part) ?? (RequestFailure?)CheckCluster() ?? ParseToken(request, filter, out token);
        if (Count >= _environment.Settings.MaxWatches) failure ??= new TooManyWatches(_environment.Settings.MaxWatches);
        if (failure is not null)
        {
            consumer.OnFailure(failure);
            return null;
        }

        var topic = _topics.Find(filter) ?? AddTopic(filter);
        Watcher watcher = filter.IsPrefix
            ? new PrefixWatcher(_context, topic, request, token, consumer)
            : new KeyWatcher(_context, topic, request, (KeyToken?)token, consumer);
        topic.Add(watcher);
        Count++;
        return watcher;
    }

    public void Close(Watcher watcher)
    {
        var topic = watcher.Topic;
        watcher.End();
        if (!topic.Remove(watcher)) return;
        Count--;
        if (!topic.IsClosed) return;
        _topics.Remove(topic.Filter);
        _context.Feeds.Unsubscribe(topic);
        _context.Expiries.Forget(topic);
        topic.Events.Clear();
        topic.Expiries.Clear();
    }

    /// <summary>Ends all watches.</summary>
    public void FailAll(RequestFailure failure) => Fail(_topics.Values.SelectMany(topic => topic.Watchers), failure);

    public void UseRing(Ring ring)
    {
        if (ring.Epoch <= _ring?.Epoch) return;
        var (epoch, members) = (_ring?.Epoch, _ring?.Document.Members.Length);
        _ring = ring;
        _context.UseRing(ring);
        _handover.UseRing(ring);
        foreach (var topic in _topics.Values)
        {
            _context.Feeds.Subscribe(topic);
            var isReconfigured = topic.UseRing();
            if (!topic.Filter.IsPrefix)
            {
                // A former owner's last report may never arrive.
                var hasMoved = ring.PartitionAt(ring.PartitionOf(Token.Of(topic.Filter.Key.Span))).ChangedInEpoch > epoch;
                if (!hasMoved && !isReconfigured) continue;
                foreach (var owner in topic.Members) ReadAgain(topic, owner);
            }
            else if (isReconfigured)
            {
                topic.Reset(WatchResetReason.ChangesLost);
            }
            else
            {
                // A member may have joined and left again since the last ring that this node has seen.
                if (ring.Document.Members.Length != members) topic.Positions.OnMembersChanged();
                _changed.Add(topic);
            }
        }
    }

    /// <summary>Handles the response to a request that was sent through the <see cref="IWatchPort"/>.</summary>
    public void OnResponse(ulong number, IProtocolMessage response) => _context.Scheduler.OnResponse(number, response);

    public void OnPeerLost(ReplicaId peer) => _context.Scheduler.OnPeerLost(peer);

    /// <summary>Runs the timers that are due, serves the watchers and sends the requests that have accumulated.</summary>
    public void Flush()
    {
        _context.Scheduler.RunDueTimers();
        if (_environment.Now >= _sweepAt) Sweep();
        foreach (var topic in _changed) topic.Wake();
        _changed.Clear();
        _context.Pages.Flush();
        _context.Resolver.Flush();
        _context.Feeds.Flush();
        _buffer.Trim();
    }

    void IFeedListener.OnSubscribed(ReplicaId member, KeyFilter filter, long position)
    {
        if (_topics.Find(filter) is not { } topic || !topic.Members.Contains(member)) return;
        if (!topic.Positions.Confirm(member, position)) return;
        // The member's earlier changes are unknown to the watchers that have started without it.
        if (filter.IsPrefix) _changed.Add(topic);
        else ReadAgain(topic, member);
    }

    void IFeedListener.OnChange(ChangeReport report)
    {
        _context.Feeds.Change(report.Source);
        // A subscription covers all parts of its prefix, most of which other nodes may serve.
        if (IsWatched(report.Key)) _context.Resolver.Report(report);
        else report.Close();
    }

    void IFeedListener.OnSessionLost(ReplicaId member)
    {
        foreach (var topic in _topics.Values) topic.Positions.Unconfirm(member);
    }

    public bool IsWatched(ReadOnlyMemory<byte> key)
    {
        foreach (var topic in _topics.Match(key, _matches))
        {
            if (topic.IsWatched(key.Span)) return true;
        }

        return false;
    }

    void IResolverListener.OnResolved(ResolvedKey resolved, List<ChangeReport> reports)
    {
        var isCommit = reports.Exists(report => report.IsCommit);
        foreach (var topic in _topics.Match(resolved.Key, _matches))
        {
            // The watchers of a key ignore a state that they have. Those of a prefix would receive a duplicate.
            if (topic.Observe(resolved, topic.Filter.IsPrefix ? isCommit : reports.Count > 0)) _changed.Add(topic);
            _context.Expiries.Update(topic);
        }
    }

    private static RequestFailure? Validate(KeyFilter filter, KeyPart part) =>
        filter.Key.Length > KeyLimits.MaximumBytes || filter is { IsPrefix: false, Key.IsEmpty: true }
            ? new KeyTooLarge(filter.Key.Length, KeyLimits.MaximumBytes)
        : !filter.IsPrefix && ReservedKeys.IsInternal(filter.Key.Span)
            ? new BadRequest("The key is reserved for the cluster's own state. Use another key.")
        : !part.IsValid ? new BadRequest($"A watch can be divided into at most {KeyPart.MaximumCount} parts.")
        : null;

    private NotReady? CheckCluster()
    {
        if (_environment.CheckReadiness() is { } notReady) return notReady;
        return _ring?.MemberOf(_environment.Self) is null ? new NotReady("it is not a member of the ring") : null;
    }

    private BadRequest? ParseToken(WatchKeys request, KeyFilter filter, out ResumeToken? token)
    {
        token = ResumeToken.Parse(request.ResumeToken, _context.ClusterId, filter);
        if (token is PrefixToken prefix && prefix.Part != request.Part) token = null;
        return request.ResumeToken.Length == 0 || token is not null ? null : new BadRequest(
            "The resume token is malformed, or belongs to another key, prefix or cluster. Start the watch again without a token.");
    }

    private WatchTopic AddTopic(KeyFilter filter)
    {
        var topic = new WatchTopic(_context, filter, _buffer, _expiryBudget);
        _topics.Add(filter, topic);
        _context.Feeds.Subscribe(topic);
        return topic;
    }

    private void Fail(IEnumerable<Watcher> watchers, RequestFailure failure)
    {
        foreach (var watcher in watchers.ToList())
        {
            watcher.Fail(failure);
            Close(watcher);
        }
    }

    private void ReadAgain(WatchTopic topic, ReplicaId owner) => _context.Resolver.Report(new ChangeReport(owner, topic.Filter.Key, 0));

    /// <summary>
    /// An isolated node would send keep-alives but no changes, so its clients must try another node. New watches are still accepted,
    /// because no other node may be any better, and this one may be able to read some keys.
    /// </summary>
    private void EndWatchesIfIsolated(long now)
    {
        _isolatedSince = Count > 0 && !ReachesLocalMajority(_ring!) ? _isolatedSince ?? now : null;
        if (_isolatedSince is not { } since || now - since < _environment.Settings.ProgressInterval.TotalMilliseconds) return;
        _isolatedSince = null;
        FailAll(Isolated);
    }

    private bool ReachesLocalMajority(Ring ring)
    {
        var dataCenter = ring.DataCenterOf(_environment.Self);
        var local = ring.Members.Select(member => member.ReplicaId).Where(member => ring.DataCenterOf(member) == dataCenter).ToList();
        return 2 * local.Count(_environment.CanReach) > local.Count;
    }

    private void EndStalledWatches() =>
        Fail(_stalls.Sweep(_ring!, _topics.Values).SelectMany(topic => topic.Watchers).Where(watcher => watcher.CanMove), Stalled);

    private void Sweep()
    {
        var now = _environment.Now;
        _sweepAt = now + SweepMilliseconds;
        _context.Scheduler.FailOverdue();
        if (Count > 0 && CheckCluster() is { } failure) FailAll(failure);
        EndWatchesIfIsolated(now);
        if (Count > 0) EndStalledWatches();
        foreach (var feed in _context.Feeds.All) feed.Flush();
        _context.Expiries.Sweep();
        if (now >= _agingAt)
        {
            _agingAt = now + AgingMilliseconds;
            _context.Delivered.Age();
        }

        var idleSince = now - (long)_environment.Settings.ProgressInterval.TotalMilliseconds;
        while (_context.Waiting.First?.Value is { } watcher && watcher.WaitingSince <= idleSince) watcher.ReportProgress();
    }
}
