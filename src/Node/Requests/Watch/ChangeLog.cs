using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The owner's side of watches: numbers the changes that this node commits to watched keys, pushes them to the nodes that serve the
/// watchers, and keeps those of prefixes so that a watch can resume at another node. Thread-safe.
/// </summary>
/// <remarks>
/// <para>The log is in memory and holds keys, not values. Its positions start at a random number, so a position from before a restart is
/// recognized without a clock or a log ID.</para>
/// <para>Invariant: a session receives every matching change after it subscribed, or it ends. Likewise, a replay is complete or it is
/// rejected. <see cref="WatchSettings.LogBytes"/> limits the log, and separately the unacknowledged changes of each session.</para>
/// </remarks>
internal sealed class ChangeLog(WatchSettings settings, TimeProvider time, Random random) : IChangeSink
{
    /// <summary>A session ends if its node has not polled for this long.</summary>
    public const long SessionTimeoutMilliseconds = 60_000;

    /// <summary>The maximum number of prefixes that are logged without having a session.</summary>
    private const int AbandonedLimit = 65_536;

    private const int ReplayKeys = 256;

    private static readonly ReplicaRefusal Lost = new(RefusalReason.Changed, "the change log no longer has these changes");

    // The lock protects all fields. Responses are sent while it is held, so their callbacks must not block or call the log.
    private readonly Lock _lock = new();
    private readonly FilterIndex<Interest> _interests = new();
    private readonly Dictionary<ulong, ChangeSession> _sessions = [];

    /// <summary>The prefixes without a session, in the order in which they lost their last one.</summary>
    private readonly LinkedList<(Interest Interest, long At)> _abandoned = [];

    /// <summary>The changes that match a prefix, oldest first.</summary>
    private readonly Queue<(CommittedChange Change, int Bytes)> _log = new();
    private readonly List<Interest> _matches = [];
    private readonly HashSet<ChangeSession> _notified = [];
    private long _logBytes;
    private long _position = random.NextInt64(1, ResumeToken.MaximumNumber / 2);
    private volatile bool _isActive;

    /// <inheritdoc/>
    public bool IsActive => _isActive;

    private long Now => Monotonic.Milliseconds(time);

    /// <inheritdoc/>
    public bool IsWatched(ReadOnlyMemory<byte> key)
    {
        lock (_lock) return _interests.Match(key, _matches).Count > 0;
    }

    /// <inheritdoc/>
    public void Publish(IEnumerable<(ReadOnlyMemory<byte> Key, ulong Hash)> changes)
    {
        lock (_lock)
        {
            foreach (var (key, hash) in changes)
            {
                if (_interests.Match(key, _matches).Count == 0 || ReservedKeys.IsInternal(key.Span)) continue;
                Append(new CommittedChange(++_position, key.ToArray(), hash));
            }

            foreach (var session in _notified)
            {
                if (session.QueuedBytes > settings.LogBytes) End(session);
                else session.Flush(_position);
            }

            _notified.Clear();
        }
    }

    /// <inheritdoc/>
    public void Invalidate()
    {
        lock (_lock)
        {
            foreach (var session in _sessions.Values.ToList()) End(session);
            while (_abandoned.First is { } first) Forget(first.Value.Interest);
            _position++;
        }
    }

    /// <summary>Handles a request. The response to a poll may be sent later, from a store's thread.</summary>
    public void Handle(ChangeRequest request, Action<ReplicaReply> respond)
    {
        lock (_lock)
        {
            if (request is ChangePoll poll) Poll(poll, respond);
            else respond(request is ChangeSubscribe subscribe ? Subscribe(subscribe) : Replay((ChangeReplay)request));
        }
    }

    /// <summary>Responds to overdue polls, and drops silent sessions and old prefixes. Call it once a second.</summary>
    public void Sweep()
    {
        lock (_lock)
        {
            var now = Now;
            foreach (var session in _sessions.Values.Where(session => now - session.PolledAt >= ChangePoll.HoldMilliseconds).ToList())
            {
                if (session.IsPolled) session.Flush(_position);
                else if (now - session.PolledAt >= SessionTimeoutMilliseconds) End(session);
            }

            while (_abandoned.First is { Value: var first } && now - first.At >= settings.ResumeWindow.TotalMilliseconds)
                Forget(first.Interest);
        }
    }

    private ReplicaReply Subscribe(ChangeSubscribe request)
    {
        if (!_sessions.TryGetValue(request.Session, out var session))
        {
            if (request.Sequence != 1) return Lost;
            _sessions.Add(request.Session, session = new ChangeSession(request.Session) { PolledAt = Now });
        }

        if (request.Sequence > session.Sequence)
        {
            session.Sequence = request.Sequence;
            foreach (var filter in request.Added.Where(session.Filters.Add)) Join(session, filter);
            foreach (var filter in request.Removed.Where(session.Filters.Remove)) Leave(session, filter);
            if (session.Filters.Count == 0) End(session);
        }

        return new ChangeSubscribed(_position);
    }

    private void Poll(ChangePoll poll, Action<ReplicaReply> respond)
    {
        if (!_sessions.TryGetValue(poll.Session, out var session))
        {
            respond(Lost);
            return;
        }

        session.PolledAt = Now;
        session.Poll(poll.After, respond);
        if (session.HasChanges) session.Flush(_position);
    }

    private ReplicaReply Replay(ChangeReplay request)
    {
        var interest = _interests.Find(new KeyFilter(request.Prefix, IsPrefix: true));
        if (interest is null || request.After < interest.CompleteAfter || request.After > _position) return Lost;
        var keys = new SortedSet<ReadOnlyMemory<byte>>(KeyComparer.Instance);
        var isEnd = true;
        foreach (var (position, key, _) in interest.Changes!)
        {
            if (position <= request.After || KeyBounds.Compare(key, request.From) < 0) continue;
            if (!keys.Add(key) || keys.Count <= ReplayKeys) continue;
            keys.Remove(keys.Max);
            isEnd = false;
        }

        return new ReplicaKeys([.. keys], isEnd);
    }

    /// <summary>Adds a change to the interests in <see cref="_matches"/> and to their sessions.</summary>
    private void Append(CommittedChange change)
    {
        var prefixes = 0;
        foreach (var interest in _matches)
        {
            interest.Changes?.Enqueue(change);
            if (interest.Changes is not null) prefixes++;
            foreach (var session in interest.Sessions)
            {
                if (session.LastPosition == change.Position) continue;
                session.Add(change);
                _notified.Add(session);
            }
        }

        if (prefixes == 0) return;
        var bytes = ChangeSession.BytesOf(change) + (prefixes * 2 * sizeof(long));
        _log.Enqueue((change, bytes));
        _logBytes += bytes;
        while (_logBytes > settings.LogBytes) EvictOldest();
    }

    private void EvictOldest()
    {
        var (change, bytes) = _log.Dequeue();
        _logBytes -= bytes;
        foreach (var interest in _interests.Match(change.Key, _matches))
        {
            if (interest.Changes is not { Count: > 0 } changes || !ReferenceEquals(changes.Peek(), change)) continue;
            interest.CompleteAfter = changes.Dequeue().Position;
            if (changes.Count == 0) changes.TrimExcess();
        }
    }

    private void Join(ChangeSession session, KeyFilter filter)
    {
        var interest = _interests.Find(filter);
        // A prefix that was forgotten and returns must not accept the positions from before, so it takes a new one.
        if (interest is null) _interests.Add(filter, interest = new Interest(filter) { CompleteAfter = ++_position });
        if (interest.Abandoned is { } abandoned) _abandoned.Remove(abandoned);
        interest.Abandoned = null;
        interest.Sessions.Add(session);
        _isActive = true;
    }

    private void Leave(ChangeSession session, KeyFilter filter)
    {
        var interest = _interests.Find(filter)!;
        interest.Sessions.Remove(session);
        if (interest.Sessions.Count > 0) return;
        if (filter.IsPrefix) interest.Abandoned = _abandoned.AddLast((interest, Now));
        else Forget(interest);
        if (_abandoned.Count > AbandonedLimit) Forget(_abandoned.First!.Value.Interest);
    }

    private void End(ChangeSession session)
    {
        _sessions.Remove(session.Id);
        foreach (var filter in session.Filters) Leave(session, filter);
        session.Respond(Lost);
    }

    private void Forget(Interest interest)
    {
        Invariant.Assert(interest.Sessions.Count == 0);
        if (interest.Abandoned is { } abandoned) _abandoned.Remove(abandoned);
        _interests.Remove(interest.Filter);
        if (_interests.Count > 0) return;
        (_isActive, _logBytes) = (false, 0);
        _log.Clear();
        _log.TrimExcess();
    }

    /// <summary>A filter whose changes are published.</summary>
    private sealed class Interest(KeyFilter filter)
    {
        public KeyFilter Filter => filter;

        public List<ChangeSession> Sessions { get; } = new(1);

        /// <summary>The logged changes of a prefix; null for a key, whose watchers resume by reading it.</summary>
        public Queue<CommittedChange>? Changes { get; } = filter.IsPrefix ? new() : null;

        /// <summary><see cref="Changes"/> has every change after this position.</summary>
        public long CompleteAfter { get; set; }

        public LinkedListNode<(Interest Interest, long At)>? Abandoned { get; set; }
    }
}
