using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Receives what a <see cref="ChangeFeed"/> learns from its member.</summary>
internal interface IFeedListener
{
    /// <summary>The feed delivers every change to the filter's keys after this position, until <see cref="OnSessionLost"/>.</summary>
    void OnSubscribed(ReplicaId member, KeyFilter filter, long position);

    void OnChange(ChangeReport report);

    /// <summary>Changes may have been missed. The feed subscribes to its filters again.</summary>
    void OnSessionLost(ReplicaId member);
}

/// <summary>This node's session with one member's <see cref="ChangeLog"/>, which all of its watches share.</summary>
/// <remarks>
/// One poll is always waiting at the member, so a change is sent as soon as it is committed. Changes that are committed while the response
/// travels form the next batch. The feed stops polling while <see cref="OpenLimit"/> reports are open.
/// </remarks>
internal sealed class ChangeFeed(ReplicaId member, WatchEnvironment environment, WatchScheduler scheduler, IFeedListener listener)
{
    /// <summary>How long new watchers wait for a member that does not confirm their subscription.</summary>
    private const long PatienceMilliseconds = 1_000;

    private const int OpenLimit = 16_384;
    private const int FiltersPerRequest = 256;
    private const long RetryMilliseconds = 100;

    private readonly long _createdAt = environment.Now;

    /// <summary>The filters that the session has once <see cref="_request"/> is applied.</summary>
    private readonly HashSet<KeyFilter> _sent = [];

    /// <summary>The filters to add (true) or remove with the next request.</summary>
    private readonly Dictionary<KeyFilter, bool> _unsent = [];

    /// <summary>The positions of the open reports, in ascending order.</summary>
    private readonly LinkedList<long> _open = [];

    /// <summary>The session's ID; 0 if there is none.</summary>
    private ulong _session;
    private ulong _sequence;

    /// <summary>The request that the member has not confirmed yet.</summary>
    private ChangeSubscribe? _request;

    /// <summary>The position up to which all changes have been received; 0 until the session is confirmed.</summary>
    private long _received;
    private long? _waitingSince;
    private long _retryAt;
    private bool _isSubscribing;
    private bool _isPolling;

    public ReplicaId Member => member;

    /// <summary>The position up to which reads have covered all changes.</summary>
    public long Position => _open.First is { } first ? first.Value - 1 : _received;

    /// <summary>The position up to which all changes have been reported.</summary>
    public long Received => _received;

    /// <summary>True while the feed waits for its open reports to be closed.</summary>
    public bool IsPaused => _open.Count >= OpenLimit;

    /// <summary>
    /// True if a confirmation can be expected soon. The lane to a member that has just joined may still be opening. The local log shares
    /// the hub's thread, so it is late only if the hub is too.
    /// </summary>
    public bool IsWorthWaitingFor => member == environment.Self
        || (environment.Now - (_waitingSince ?? environment.Now) < PatienceMilliseconds
            && (environment.CanReach(member) || environment.Now - _createdAt < PatienceMilliseconds));

    /// <summary>Subscribes to a filter. The listener is notified even if the session has the filter already.</summary>
    public void Add(KeyFilter filter)
    {
        _unsent[filter] = true;
        _waitingSince ??= environment.Now;
    }

    public void Remove(KeyFilter filter)
    {
        if (_sent.Contains(filter)) _unsent[filter] = false;
        else _unsent.Remove(filter);
    }

    /// <summary>Forgets the session of a member that has left the ring.</summary>
    public void Stop()
    {
        EndSession();
        _unsent.Clear();
    }

    /// <summary>Sends the requests that are due.</summary>
    public void Flush()
    {
        if (_request is null && _unsent.Count == 0) _waitingSince = null;
        if ((_session == 0 && _unsent.Count == 0) || environment.Now < _retryAt || !environment.CanReach(member)) return;
        if (!_isSubscribing && (_request ??= NextRequest()) is { } request)
        {
            _isSubscribing = true;
            scheduler.Send(member, request, response => OnSubscribeResponse(request, response));
        }

        if (!_isPolling && _received > 0 && !IsPaused && _sent.Count > 0)
        {
            _isPolling = true;
            var poll = new ChangePoll(_session, _received);
            scheduler.Send(member, poll, response => OnPollResponse(poll, response));
        }
    }

    private ChangeSubscribe? NextRequest()
    {
        if (_unsent.Count == 0) return null;
        var (added, removed) = (ImmutableArray.CreateBuilder<KeyFilter>(), ImmutableArray.CreateBuilder<KeyFilter>());
        foreach (var (filter, isAdded) in _unsent.Take(FiltersPerRequest).ToList())
        {
            _unsent.Remove(filter);
            (isAdded ? added : removed).Add(filter);
        }

        _sent.UnionWith(added);
        _sent.ExceptWith(removed);
        if (_session == 0) (_session, _sequence) = ((ulong)environment.Random.NextInt64(1, long.MaxValue), 0);
        return new ChangeSubscribe(_session, ++_sequence, added.ToImmutable(), removed.ToImmutable());
    }

    private void OnSubscribeResponse(ChangeSubscribe request, IProtocolMessage response)
    {
        if (request.Session != _session) return;
        _isSubscribing = false;
        if (response is not ChangeSubscribed subscribed)
        {
            OnFailure(response);
            return;
        }

        (_request, _waitingSince) = (null, environment.Now);
        if (_received == 0) _received = subscribed.Position;
        if (_sent.Count == 0) EndSession();
        foreach (var filter in request.Added) listener.OnSubscribed(member, filter, subscribed.Position);
        Flush();
    }

    private void OnPollResponse(ChangePoll poll, IProtocolMessage response)
    {
        if (poll.Session != _session) return;
        _isPolling = false;
        if (response is not ChangeBatch batch)
        {
            OnFailure(response);
            return;
        }

        _received = batch.Through;
        foreach (var change in batch.Changes)
            listener.OnChange(new ChangeReport(member, change.Key, change.Hash) { Position = _open.AddLast(change.Position) });
        Flush();
    }

    private void OnFailure(IProtocolMessage response)
    {
        if (response is not ReplicaRefusal { Reason: RefusalReason.Changed })
        {
            _retryAt = environment.Now + RetryMilliseconds;
            scheduler.After(RetryMilliseconds, Flush);
            return;
        }

        var wanted = _sent.Concat(_unsent.Keys).Where(filter => _unsent.GetValueOrDefault(filter, true)).ToList();
        Stop();
        foreach (var filter in wanted) Add(filter);
        listener.OnSessionLost(member);
        Flush();
    }

    private void EndSession()
    {
        (_session, _received, _request, _isSubscribing, _isPolling) = (0, 0, null, false, false);
        _sent.Clear();
        _open.Clear();
    }
}
