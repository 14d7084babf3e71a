using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reads keys when their values expire (<see cref="TopicExpiries"/>). The reads themselves publish the events.</summary>
internal sealed class ExpiryMonitor(WatchContext context)
{
    /// <summary>Timers are set at most this far ahead. <see cref="Sweep"/> finds the later times when they come into range.</summary>
    private const long LookAheadMilliseconds = 2_000;

    /// <summary>The pause before a key that still has its value is read again. Another node's clock decides for a strong key.</summary>
    private const long RetryMilliseconds = 100;

    /// <summary>The minimum pause between two searches. After a listing of the prefix, it lasts at least as long as that took.</summary>
    private const long ListingPauseMilliseconds = 1_000;

    private const int KeysAtOnce = 32;

    private readonly Dictionary<WatchTopic, Progress> _topics = [];

    private WatchEnvironment Environment => context.Environment;

    /// <summary>Call it whenever a topic's earliest expiry may have changed.</summary>
    public void Update(WatchTopic topic)
    {
        var expiries = topic.Expiries;
        if (!_topics.TryGetValue(topic, out var progress))
        {
            if (expiries.Earliest == ResolvedKey.Never || topic.IsClosed) return;
            _topics.Add(topic, progress = new Progress());
        }

        var (now, wallTime) = (Environment.Now, Environment.WallTime);
        var untilRead = progress.Reads > 0 ? long.MaxValue : Math.Max(expiries.NextTracked - wallTime, progress.ReadAfter - now);
        var untilListing = progress.IsListing ? long.MaxValue : Math.Max(expiries.Horizon - wallTime, progress.ListAfter - now);
        if (untilRead <= 0) ReadDue(topic, progress, wallTime);
        if (untilListing <= 0) BeginListing(topic, progress);
        var delay = Math.Min(untilRead <= 0 ? long.MaxValue : untilRead, untilListing <= 0 ? long.MaxValue : untilListing);
        if (delay > LookAheadMilliseconds || (progress.TimerAt > now && progress.TimerAt <= now + delay)) return;
        progress.TimerAt = now + delay;
        context.Scheduler.After(delay, () => Update(topic));
    }

    public void Forget(WatchTopic topic) => _topics.Remove(topic);

    /// <summary>Call it once a second.</summary>
    public void Sweep()
    {
        var limit = Environment.WallTime + LookAheadMilliseconds;
        foreach (var topic in _topics.Keys)
        {
            if (topic.Expiries.Earliest <= limit) Update(topic);
        }
    }

    /// <summary>True if a value that expired at this time may have been purged, so that no listing can find it.</summary>
    /// <remarks>A feed logs such a purge as a change.</remarks>
    public bool IsTooLate(WatchTopic topic, long expiry) => Environment.WallTime - expiry >= Environment.ExpiryDelayMilliseconds
        && IndexOf(topic) is null;

    /// <summary>The <see cref="ExpiryIndex"/> of the smallest feed that covers a prefix; null for none.</summary>
    public FieldIndex? IndexOf(WatchTopic topic)
    {
        var covering = context.Ring.Document.Feeds.Where(feed => feed.Covers(topic.Filter.Key.Span));
        return covering.MaxBy(feed => feed.Prefix.Length) is { } smallest ? ExpiryIndex.Of(smallest) : null;
    }

    private void ReadDue(WatchTopic topic, Progress progress, long wallTime)
    {
        foreach (var key in topic.Expiries.DueAt(wallTime).Take(KeysAtOnce))
        {
            progress.Reads++;
            context.Resolver.Read(key, logged: [], sources: [], (resolved, _) =>
            {
                if (resolved is null || resolved.NextExpiry <= wallTime) progress.ReadAfter = Environment.Now + RetryMilliseconds;
                if (--progress.Reads == 0) Update(topic);
            });
        }
    }

    private void BeginListing(WatchTopic topic, Progress progress)
    {
        progress.IsListing = true;
        var began = Environment.Now;
        new ExpirySearch(context, topic, isListed =>
        {
            var now = Environment.Now;
            progress.IsListing = false;
            progress.ListAfter = isListed ? now + Math.Max(ListingPauseMilliseconds, now - began) : began + ListingPauseMilliseconds;
            Update(topic);
        }).Begin();
    }

    /// <summary>The work in progress for one topic. Times are monotonic milliseconds.</summary>
    private sealed class Progress
    {
        public int Reads { get; set; }

        public long ReadAfter { get; set; }

        public bool IsListing { get; set; }

        public long ListAfter { get; set; }

        public long TimerAt { get; set; }
    }
}
