using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Watches the keys with a prefix.</summary>
/// <remarks>
/// <code>
/// Joining ---> Paging ---> Following
///    ^           |            |
///    +-----------+------------+  reset
/// </code>
/// <para>The watcher joins once the members have confirmed the subscription, so the pages (a listing, or a replay from a token) and the
/// events together miss nothing. Between two pages it receives the events that have accumulated, or a long listing of a busy prefix would
/// overflow the buffer every time.</para>
/// </remarks>
internal sealed class PrefixWatcher(WatchContext context, WatchTopic topic, WatchKeys request, ResumeToken? token, IWatchConsumer consumer)
    : Watcher(context, topic, request, consumer)
{
    private Phase _phase;

    /// <summary>The reset that the consumer has not received yet.</summary>
    private WatchResetReason? _reset = token is ListingToken ? WatchResetReason.TokenExpired : null;
    private PageQuery _page = new(default, token as PrefixToken);
    private string _token = token is null ? topic.ListingToken : request.ResumeToken;
    private long _cursor;
    private long _joinedAt;

    /// <summary>The watcher receives the events up to this one before it requests the next page.</summary>
    private long _eventsBeforePage;

    private enum Phase
    {
        Joining,
        Paging,
        Following,
    }

    /// <summary>Restarts with a listing, unless the watcher has not joined yet.</summary>
    public void Reset(WatchResetReason reason)
    {
        if (_phase == Phase.Joining) return;
        CancelPage();
        (_phase, _reset, _token) = (Phase.Joining, reason, Topic.ListingToken);
    }

    protected override void Serve()
    {
        var events = Topic.Events;
        if (_cursor < events.Evicted) Reset(WatchResetReason.SlowConsumer);
        if (_phase == Phase.Joining && (Topic.AwaitMembers() || Join())) return;
        while (_cursor < (_phase == Phase.Paging ? _eventsBeforePage : events.End))
        {
            var batch = events.Read(ref _cursor, _joinedAt, Request.OmitsValues);
            if (batch.IsEmpty) continue;
            Send(batch);
            return;
        }

        if (_phase == Phase.Paging) RequestPage(_page);
    }

    protected override void OnPage(WatchPage page)
    {
        if (page.IsExpired)
        {
            Reset(WatchResetReason.TokenExpired);
            return;
        }

        var events = page.ToEvents(Request.OmitsValues);
        (_page, _eventsBeforePage) = (_page with { From = page.Next }, Topic.Events.End);
        if (page.IsLast) (_phase, events) = (Phase.Following, events.Add(CaughtUp));
        if (!events.IsEmpty) Send(events);
    }

    /// <summary>
    /// The token advances only when no event is left. An event that is still ahead may have replaced one that the positions cover.
    /// </summary>
    protected override string NextToken() =>
        _phase == Phase.Following && _cursor == Topic.Events.End ? _token = Topic.CurrentToken : _token;

    /// <summary>Returns true if a batch was sent.</summary>
    private bool Join()
    {
        (_phase, _joinedAt, _cursor, _eventsBeforePage) = (Phase.Paging, Topic.Join(), Topic.Events.End, 0);
        if (_reset is null && _page.Since is { } since)
        {
            if (since.Positions.Length == Context.Feeds.All.Length && !Context.Expiries.IsTooLate(since.NextExpiry))
            {
                Topic.Expiries.LowerHorizon(since.NextExpiry);
                Context.Expiries.Update(Topic);
                return false;
            }

            _reset = WatchResetReason.TokenExpired;
        }

        if (_reset is { } reason)
        {
            (_reset, _page, _token) = (null, default, Topic.ListingToken);
            Context.Environment.Meters.WatchResets.Add(1, new KeyValuePair<string, object?>("reason", reason.ToString()));
            Send([new WatchReset(reason)]);
            return true;
        }

        if (Request.IncludesExisting) return false;
        if (!Request.IgnoresExpiry) Topic.TrackAllExpiries();
        _phase = Phase.Following;
        Send([CaughtUp]);
        return true;
    }
}
