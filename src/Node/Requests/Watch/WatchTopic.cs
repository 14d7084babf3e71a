using System.Collections.Immutable;
using System.IO.Hashing;
using System.Runtime.InteropServices;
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

    /// <summary>The number of watchers of each part.</summary>
    private readonly Dictionary<KeyPart, int> _parts = new(1);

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

    public TopicPositions Positions { get; } = new(context);

    public TopicEvents Events { get; } = new(buffer);

    public TopicExpiries Expiries { get; } = new(budget);

    /// <summary>True once the last watcher has left. A closed topic is never used again.</summary>
    public bool IsClosed => Watchers.Count == 0;

    /// <summary>The token of a prefix's watcher that must list again.</summary>
    public string ListingToken => field ??= new ListingToken().Format(context.ClusterId, filter);

    /// <summary>
    /// A hash of what can change the keys' states without a commit: their conflict rules, and a recovery of the cluster. A watcher of a
    /// prefix is reset when it changes.
    /// </summary>
    public uint Configuration { get; private set; } = ConfigurationOf(context.Ring, filter);

    public bool IsConfirmedBy(ReplicaId member) => Positions.IsConfirmedBy(member);

    /// <summary>Adopts the hub's ring. Returns true if the <see cref="Configuration"/> has changed.</summary>
    public bool UseRing()
    {
        var before = Configuration;
        Configuration = ConfigurationOf(context.Ring, filter);
        return Configuration != before;
    }

    public void Add(Watcher watcher)
    {
        Watchers.Add(watcher);
        // The changes of a part that nobody has watched were not read, so their expiries are unknown.
        if (CollectionsMarshal.GetValueRefOrAddDefault(_parts, watcher.Part, out _)++ == 0) _tracksAllExpiries = false;
    }

    public bool Remove(Watcher watcher)
    {
        if (!Watchers.Remove(watcher)) return false;
        if (--_parts[watcher.Part] == 0) _parts.Remove(watcher.Part);
        return true;
    }

    /// <summary>True if a watcher's part contains a key that matches the filter.</summary>
    public bool IsWatched(ReadOnlySpan<byte> key)
    {
        foreach (var part in _parts.Keys)
        {
            if (part.Contains(key)) return true;
        }

        return false;
    }

    /// <summary>The token of a prefix's watcher that starts now.</summary>
    public PrefixToken StartOf(KeyPart part) => new()
    {
        Configuration = Configuration,
        Positions = Positions.Current(),
        KnownMembers = context.Ring.Document.Members.Length,
        Replicas = context.Gaps.Replicas,
        StartTime = context.Environment.IsClockCorrect() ? context.Environment.WallTime : 0,
        NextExpiry = Expiries.Earliest,
        Time = context.Environment.WallTime / 1_000,
        Part = part,
    };

    /// <summary>The token of a prefix's watcher that has passed all events.</summary>
    /// <param name="token">Its last token.</param>
    /// <param name="version">The <see cref="TopicPositions.Version"/> that it is in sync with.</param>
    public PrefixToken Advance(PrefixToken token, long version)
    {
        var now = context.Environment.WallTime / 1_000;
        token = token with { Positions = Positions.Advance(token.Positions, version), NextExpiry = Expiries.Earliest, Time = now };
        if (version != Positions.Version) return token;
        if (token.Replicas != context.Gaps.Replicas) token = token with { Replicas = context.Gaps.Replicas };
        return token.Gaps.IsEmpty || !Positions.AreAllLocalMembersReporting() ? token : context.Gaps.Forget(token, now);
    }

    /// <summary>Formats a token. Watchers that keep up have equal ones.</summary>
    public string Format(PrefixToken token)
    {
        if (!token.Equals(_token?.Value)) _token = (token, token.Format(context.ClusterId, filter));
        return _token!.Value.Text;
    }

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
    public long Join() => _lastJoin = context.Resolver.Join();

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

    private static uint ConfigurationOf(Ring ring, KeyFilter filter)
    {
        var document = ring.Document;
        var within = document.ConflictRules.Where(rule => filter.IsPrefix && rule.Prefix.Length > filter.Key.Length)
            .Where(rule => rule.Prefix.AsSpan().StartsWith(filter.Key.Span));
        ulong[] identity =
        [
            (ulong)document.Generation,
            (ulong)(document.Epoch / RingChange.RecoveryEpochs),
            (ulong)ring.Conflicts.Of(filter.Key.Span),
            .. within.Select(rule => XxHash3.HashToUInt64(rule.Prefix.AsSpan(), (long)rule.Policy)).Order(),
        ];
        return XxHash32.HashToUInt32(MemoryMarshal.AsBytes(identity.AsSpan()));
    }
}
