using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What the watchers of one key or prefix share: the subscription, the recent events and the expiry times.</summary>
/// <remarks>
/// Invariant: a key's buffered event is the latest state that this node has read. A watcher can therefore alternate between pages and
/// events without going back to an older state.
/// </remarks>
internal sealed class WatchTopic(WatchContext context, KeyFilter filter, EventBuffer buffer, ExpiryBudget budget)
{
    private const long RecheckMilliseconds = 250;

    /// <summary>The members that have confirmed the subscription, each with the position after which it sends all changes.</summary>
    private readonly Dictionary<ReplicaId, long> _confirmed = [];

    /// <summary>The <see cref="KeyResolver.NextStamp"/> at which a watcher last joined.</summary>
    private long _lastJoin;
    private bool _isAwaitingMembers;

    /// <summary>True once <see cref="Expiries"/> covers the values that no watcher has listed.</summary>
    private bool _tracksAllExpiries;
    private (PrefixToken Value, string Text)? _token;

    public KeyFilter Filter => filter;

    /// <summary>The members at which the topic is subscribed. Set by <see cref="ChangeFeeds"/>.</summary>
    public ImmutableArray<ReplicaId> Members { get; set; } = [];

    public HashSet<Watcher> Watchers { get; } = [];

    public TopicEvents Events { get; } = new(buffer);

    public TopicExpiries Expiries { get; } = new(budget);

    /// <summary>True once the last watcher has left. A closed topic is never used again.</summary>
    public bool IsClosed => Watchers.Count == 0;

    /// <summary>The token of a prefix's watcher that must list again.</summary>
    public string ListingToken => field ??= new ListingToken().Format(context.ClusterId, filter);

    /// <summary>The token of a prefix's watcher that has passed all events.</summary>
    public string CurrentToken
    {
        get
        {
            var (feeds, expiry) = (context.Feeds, Expiries.Earliest);
            if (_token is var (value, text) && (value.Configuration, value.NextExpiry) == (feeds.Configuration, expiry) && IsCurrent(value))
                return text;
            var token = new PrefixToken(feeds.Configuration, expiry, [.. feeds.All.Select(PositionIn)]);
            _token = (token, token.Format(context.ClusterId, filter));
            return _token.Value.Text;
        }
    }

    public bool IsConfirmedBy(ReplicaId member) => _confirmed.ContainsKey(member);

    /// <summary>Returns true if the member had not confirmed the subscription before.</summary>
    public bool Confirm(ReplicaId member, long position) => Members.Contains(member) && _confirmed.TryAdd(member, position);

    /// <summary>Returns true if the member had confirmed the subscription.</summary>
    public bool Unconfirm(ReplicaId member) => _confirmed.Remove(member);

    /// <summary>
    /// Returns true if a member is expected to confirm the subscription soon. The topic then wakes its watchers again shortly.
    /// </summary>
    public bool AwaitMembers()
    {
        if (context.Feeds.All.All(feed => IsConfirmedBy(feed.Member) || !feed.IsWorthWaitingFor)) return false;
        if (_isAwaitingMembers) return true;
        _isAwaitingMembers = true;
        context.Scheduler.After(RecheckMilliseconds, () =>
        {
            _isAwaitingMembers = false;
            Wake();
        });
        return true;
    }

    /// <summary>Returns the stamp from which on a watcher receives the results of reads.</summary>
    public long Join() => _lastJoin = context.Resolver.NextStamp();

    /// <summary>Lists the prefix in the background to learn when its values expire, unless that has been done.</summary>
    public void TrackAllExpiries()
    {
        if (_tracksAllExpiries) return;
        _tracksAllExpiries = true;
        Expiries.LowerHorizon(context.Environment.WallTime);
        context.Expiries.Update(this);
    }

    /// <summary>Buffers the result of a read if it is news to a watcher. Returns true if it is.</summary>
    public bool Observe(ResolvedKey resolved, bool isReported)
    {
        var mayHaveChanged = Expiries.Observe(resolved) | isReported;
        // A watcher that joined after the buffered event's read began has skipped it, so that event does not make this one a duplicate.
        var isNews = Events.Find(resolved.Key) is { } buffered
            ? buffered.Fingerprint != resolved.Fingerprint || (mayHaveChanged && buffered.StartedAt < _lastJoin)
            : mayHaveChanged;
        if (isNews) Events.Add(resolved);
        return isNews;
    }

    /// <summary>Makes the watchers of a prefix list it again.</summary>
    public void Reset(WatchResetReason reason)
    {
        _tracksAllExpiries = false;
        foreach (var watcher in Watchers) (watcher as PrefixWatcher)?.Reset(reason);
        Wake();
    }

    /// <summary>Serves the watchers that are waiting.</summary>
    public void Wake()
    {
        foreach (var watcher in Watchers) watcher.Advance();
    }

    private bool IsCurrent(PrefixToken token)
    {
        for (var i = 0; i < token.Positions.Length; i++)
        {
            if (token.Positions[i] != PositionIn(context.Feeds.All[i])) return false;
        }

        return true;
    }

    private long PositionIn(ChangeFeed feed) => _confirmed.TryGetValue(feed.Member, out var start) ? Math.Max(start, feed.Position) : 0;
}
