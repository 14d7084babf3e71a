using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The sessions of a <see cref="ChangeLog"/>, through which it pushes changes to the nodes that serve watchers.</summary>
/// <remarks>Invariant: a session receives every matching change after it subscribed, or it ends. Not thread-safe.</remarks>
internal sealed class ChangeSessions(ChangeLogEnvironment environment, LoggedPrefixes logged)
{
    /// <summary>A session ends if its node has not polled for this long.</summary>
    public const long TimeoutMilliseconds = 60_000;

    private readonly FilterIndex<List<ChangeSession>> _subscribers = new();
    private readonly Dictionary<ulong, ChangeSession> _sessions = [];
    private readonly List<List<ChangeSession>> _matches = [];
    private readonly HashSet<ChangeSession> _notified = [];

    public bool IsEmpty => _sessions.Count == 0;

    public bool IsSubscribed(ReadOnlyMemory<byte> key) => _subscribers.Count > 0 && _subscribers.Match(key, _matches).Count > 0;

    /// <summary>Applies a request. Returns false if its session has ended.</summary>
    /// <param name="request">The request.</param>
    /// <param name="position">The position after which a new prefix is logged.</param>
    public bool Subscribe(ChangeSubscribe request, long position)
    {
        if (!_sessions.TryGetValue(request.Session, out var session))
        {
            if (request.Sequence != 1) return false;
            _sessions.Add(request.Session, session = new ChangeSession(request.Session) { PolledAt = environment.Now });
        }

        if (request.Sequence <= session.Sequence) return true;
        session.Sequence = request.Sequence;
        foreach (var filter in request.Added.Where(session.Filters.Add)) Join(session, filter, position);
        foreach (var filter in request.Removed.Where(session.Filters.Remove)) Leave(session, filter);
        if (session.Filters.Count == 0) End(session);
        return true;
    }

    public void Poll(ChangePoll poll, Action<ReplicaReply> respond, long published)
    {
        if (!_sessions.TryGetValue(poll.Session, out var session))
        {
            respond(ChangeLog.Lost);
            return;
        }

        session.PolledAt = environment.Now;
        session.Poll(poll.After, respond);
        if (session.HasChanges) session.Flush(published);
    }

    /// <summary>Queues changes, and responds to the polls that wait for them.</summary>
    public void Publish(List<CommittedChange> changes, long published)
    {
        foreach (var change in changes)
        {
            foreach (var subscribers in _subscribers.Match(change.Key, _matches))
            {
                foreach (var session in subscribers)
                {
                    if (session.LastPosition == change.Position) continue;
                    session.Add(change);
                    _notified.Add(session);
                }
            }
        }

        foreach (var session in _notified)
        {
            if (session.QueuedBytes > environment.Settings.LogBytes) End(session);
            else session.Flush(published);
        }

        _notified.Clear();
    }

    /// <summary>Responds to overdue polls, and ends silent sessions.</summary>
    public void Sweep(long published)
    {
        var now = environment.Now;
        foreach (var session in _sessions.Values.Where(session => now - session.PolledAt >= ChangePoll.HoldMilliseconds).ToList())
        {
            if (session.IsPolled) session.Flush(published);
            else if (now - session.PolledAt >= TimeoutMilliseconds) End(session);
        }
    }

    private void Join(ChangeSession session, KeyFilter filter, long position)
    {
        if (_subscribers.Find(filter) is { } subscribers)
        {
            subscribers.Add(session);
            return;
        }

        _subscribers.Add(filter, [session]);
        // The watchers of a key resume by reading it, so they need no log.
        if (filter.IsPrefix) logged.Watch(filter.Key, position);
    }

    private void Leave(ChangeSession session, KeyFilter filter)
    {
        var subscribers = _subscribers.Find(filter)!;
        subscribers.Remove(session);
        if (subscribers.Count > 0) return;
        _subscribers.Remove(filter);
        if (filter.IsPrefix) logged.Abandon(filter.Key, environment.Now);
    }

    private void End(ChangeSession session)
    {
        _sessions.Remove(session.Id);
        foreach (var filter in session.Filters) Leave(session, filter);
        session.Respond(ChangeLog.Lost);
    }
}
