using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Watches the keys with a prefix.</summary>
/// <remarks>
/// <para>The watcher joins once the members have confirmed the subscription, and then follows the topic's events. Whenever those lack
/// changes that it needs, it replays them from the members' logs: when it resumes, when it has fallen behind, and when a member subscribes
/// again, joins or leaves. It is reset only if the logs lack them too.</para>
/// <para>Between two pages of a listing it receives the events that have accumulated, so that its token keeps up with a busy prefix.</para>
/// <para>The consumer of a feed can stop at any point of a listing. It therefore gets a token before the first key, and can also resume the
/// listing after a reset.</para>
/// </remarks>
internal sealed class PrefixWatcher(WatchContext context, WatchTopic topic, WatchKeys request, ResumeToken? token, IWatchConsumer consumer)
    : Watcher(context, topic, request, consumer)
{
    private readonly TokenCheckpoints _checkpoints = new(topic);

    /// <summary>The changes that the consumer has; null before a new watch or a reset has joined.</summary>
    private PrefixToken? _position = token as PrefixToken;

    /// <summary>The reset that the consumer has not received yet.</summary>
    private WatchResetReason? _reset = token is ListingToken ? WatchResetReason.TokenExpired : null;

    /// <summary>The replay in progress: its limits, the version that it brings the watcher to, and the reason if it fails.</summary>
    private (Dictionary<ReplicaId, long> Until, long Version, WatchResetReason Reason)? _replay;

    /// <summary>The expiries that the watcher reads before the replay; null for none.</summary>
    private MissedExpiries? _expiries;

    /// <summary>The <see cref="TopicPositions.Version"/> that the watcher is in sync with.</summary>
    private long _version = TopicPositions.NoVersion;

    /// <summary>The watcher's number in <see cref="DeliveredStates"/>; 0 while it does not use them.</summary>
    private long _replayNumber;
    private long _cursor;
    private long _joinedAt;

    /// <summary>The watcher receives the events up to this one before it requests the next page of a listing.</summary>
    private long _eventsBeforePage;
    private bool _isJoined;
    private bool _isCaughtUp;

    /// <summary>True during a listing after a reset that cannot be resumed: the consumer finds deletions by what it omits.</summary>
    private bool _isResetting;

    /// <summary>Only the consumers of feeds watch a part.</summary>
    private bool IsFeedConsumer => !Request.Part.IsWhole;

    /// <summary>Restarts with a listing, unless the watcher has not joined yet.</summary>
    public void Reset(WatchResetReason reason)
    {
        if (!_isJoined) return;
        CancelPage();
        (_isJoined, _reset, _position) = (false, reason, null);
    }

    protected override void Serve()
    {
        if (!_isJoined && (Topic.AwaitMembers() || Join())) return;
        if (_replay is null && _cursor < Topic.Events.Evicted) SkipEvents(WatchResetReason.SlowConsumer);
        if (_replay is null && _version != Topic.Positions.Version) BeginReplay(WatchResetReason.ChangesLost);
        if (!_isJoined) Serve();
        else if (_expiries is { } expiries) RequestPage(expiries.NextPage);
        else if (_replay is { } replay) RequestPage(new Replay(_position!, replay.Until) { Part = Request.Part });
        else if (!SendEvents() && _position!.ListFrom is { } from) RequestPage(new Listing(from) { Part = Request.Part });
    }

    protected override void OnPage(WatchPage page)
    {
        if (_expiries is { } expiries)
        {
            _position = _position! with { NextExpiry = expiries.Pass(page) };
            if (page.IsLast) _expiries = null;
        }
        else if (_replay is not { } replay)
        {
            _position = _position! with
            {
                ListFrom = page.IsLast ? default(ReadOnlyMemory<byte>?) : page.Next,
                NextExpiry = page.Keys.Select(key => key.NextExpiry).Append(_position.NextExpiry).Min(),
            };
            _isResetting &= !page.IsLast;
        }
        else if (page.Token is null)
        {
            Reset(replay.Reason);
            return;
        }
        else
        {
            _position = page.Token;
            if (page.IsLast) (_replay, _version) = (null, replay.Version);
        }

        _eventsBeforePage = Topic.Events.End;
        var events = WithoutRepeats(page.ToEvents(Request.OmitsValues));
        if (!_isCaughtUp && _replay is null && _position.ListFrom is null) (_isCaughtUp, events) = (true, events.Add(CaughtUp));
        if (!events.IsEmpty) Send(events);
    }

    /// <summary>The index needs a majority of every partition. The topic can wait for that without delaying the changes.</summary>
    protected override bool TrySkipPage()
    {
        if (_expiries is null) return false;
        _expiries = null;
        SearchExpiries(_position!.NextExpiry);
        return true;
    }

    protected override string NextToken()
    {
        AdvancePosition();
        return _position is null || _isResetting ? Topic.ListingToken : Topic.Format(_position);
    }

    /// <summary>Returns true if a batch was sent.</summary>
    private bool Join()
    {
        (_isJoined, _replay, _expiries, _replayNumber) = (true, null, null, 0);
        _checkpoints.Clear();
        if (_position is { } resumed)
        {
            if (resumed.Configuration == Topic.Configuration) SkipEvents(WatchResetReason.TokenExpired);
            else Reset(WatchResetReason.ChangesLost);
            return !_isJoined && Join();
        }

        (_joinedAt, _cursor, _eventsBeforePage, _version) = (Topic.Join(), Topic.Events.End, 0, Topic.Positions.Version);
        var isListing = _reset is not null || Request.IncludesExisting;
        // A feed's consumer may hold keys from beyond its stored token, so the token must also cover their expiries.
        if ((!isListing || IsFeedConsumer) && !Request.IgnoresExpiry) Topic.TrackAllExpiries();
        _position = Topic.StartOf(Request.Part) with { ListFrom = isListing ? ReadOnlyMemory<byte>.Empty : default(ReadOnlyMemory<byte>?) };
        if (_reset is { } reason)
        {
            (_reset, _isResetting, _isCaughtUp) = (null, !IsFeedConsumer, false);
            Context.Environment.Meters.WatchResets.Add(1, new KeyValuePair<string, object?>("reason", reason.ToString()));
            Send([new WatchReset(reason)]);
            return true;
        }

        if (isListing && !IsFeedConsumer) return false;
        _isCaughtUp = !isListing;
        Send(isListing ? [] : [CaughtUp]);
        return true;
    }

    /// <summary>Moves to the end of the topic's events, and replays everything between the watcher's position and that point.</summary>
    private void SkipEvents(WatchResetReason reasonIfLost)
    {
        if (Context.Expiries.IsTooLate(Topic, _position!.NextExpiry))
        {
            Reset(reasonIfLost);
            return;
        }

        (_joinedAt, _cursor, _version) = (Topic.Join(), Topic.Events.End, TopicPositions.NoVersion);
        // Expiries are not logged. A feed has an index of those that the watcher has missed, and the topic finds all others.
        var (since, now) = (_position.NextExpiry, Context.Environment.WallTime);
        if (since <= now && Context.Expiries.IndexOf(Topic) is { } index)
            _expiries = new MissedExpiries(new Expirations(index, since, now) { Part = Request.Part });
        SearchExpiries(_expiries is null ? since : now);
        BeginReplay(reasonIfLost);
    }

    private void SearchExpiries(long since)
    {
        Topic.Expiries.LowerHorizon(since);
        Context.Expiries.Update(Topic);
    }

    private void BeginReplay(WatchResetReason reasonIfLost)
    {
        if (!_isJoined) return;
        AdvancePosition();
        _checkpoints.Clear();
        _replay = (Topic.Positions.ReceivedSince(_version), Topic.Positions.Version, reasonIfLost);
        if (_replayNumber == 0) _replayNumber = Context.Resolver.NextStamp();
    }

    /// <summary>Returns true if a batch was sent.</summary>
    private bool SendEvents()
    {
        var events = Topic.Events;
        while (_cursor < (_position!.ListFrom is null ? events.End : _eventsBeforePage))
        {
            var batch = WithoutRepeats(InPart(events.Read(ref _cursor, _joinedAt, Request.OmitsValues)));
            if (batch.IsEmpty) continue;
            Send(batch);
            return true;
        }

        _replayNumber = 0;
        return false;
    }

    private void AdvancePosition()
    {
        if (_isJoined && _replay is null && _version != TopicPositions.NoVersion)
            _position = _checkpoints.Advance(_position!, _cursor, _version);
    }

    private ImmutableArray<WatchEvent> InPart(ImmutableArray<WatchEvent> events) => Request.Part.IsWhole
        ? events
        : events.RemoveAll(item => !Request.Part.Contains((item is KeyChanged changed ? changed.Key : ((KeyDeleted)item).Key).Span));

    private ImmutableArray<WatchEvent> WithoutRepeats(ImmutableArray<WatchEvent> events) =>
        _replayNumber == 0 ? events : Context.Delivered.Filter(_replayNumber, events);
}
