using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reads keys when their values expire (<see cref="TopicExpiries"/>). The reads themselves publish the events.</summary>
internal sealed class ExpiryMonitor(WatchEnvironment environment, WatchScheduler scheduler, KeyResolver resolver, PageReader pages)
{
    /// <summary>Timers are set at most this far ahead. <see cref="Sweep"/> finds the later times when they come into range.</summary>
    private const long LookAheadMilliseconds = 2_000;

    /// <summary>The pause before a key that still has its value is read again. Another node's clock decides for a strong key.</summary>
    private const long RetryMilliseconds = 100;

    /// <summary>The minimum pause between two listings of a prefix. It also rests at least as long as the last listing took.</summary>
    private const long ListingPauseMilliseconds = 1_000;

    private const int KeysAtOnce = 32;

    private readonly Dictionary<WatchTopic, Progress> _topics = [];

    /// <summary>Call it whenever a topic's earliest expiry may have changed.</summary>
    public void Update(WatchTopic topic)
    {
        var expiries = topic.Expiries;
        if (!_topics.TryGetValue(topic, out var progress))
        {
            if (expiries.Earliest == ResolvedKey.Never || topic.IsClosed) return;
            _topics.Add(topic, progress = new Progress());
        }

        var (now, wallTime) = (environment.Now, environment.WallTime);
        var untilRead = progress.Reads > 0 ? long.MaxValue : Math.Max(expiries.NextTracked - wallTime, progress.ReadAfter - now);
        var untilListing = progress.IsListing ? long.MaxValue : Math.Max(expiries.Horizon - wallTime, progress.ListAfter - now);
        if (untilRead <= 0) ReadDue(topic, progress, wallTime);
        if (untilListing <= 0) BeginListing(topic, progress);
        var delay = Math.Min(untilRead <= 0 ? long.MaxValue : untilRead, untilListing <= 0 ? long.MaxValue : untilListing);
        if (delay > LookAheadMilliseconds || (progress.TimerAt > now && progress.TimerAt <= now + delay)) return;
        progress.TimerAt = now + delay;
        scheduler.After(delay, () => Update(topic));
    }

    public void Forget(WatchTopic topic) => _topics.Remove(topic);

    /// <summary>Call it once a second.</summary>
    public void Sweep()
    {
        var limit = environment.WallTime + LookAheadMilliseconds;
        foreach (var topic in _topics.Keys)
        {
            if (topic.Expiries.Earliest <= limit) Update(topic);
        }
    }

    /// <summary>True if a value that expired at this time may have been purged, so that no listing can find it.</summary>
    /// <remarks>A feed logs such a purge as a change.</remarks>
    public bool IsTooLate(WatchTopic topic, long expiry) => environment.WallTime - expiry >= environment.ExpiryDelayMilliseconds
        && !resolver.Ring.Document.Feeds.Any(feed => feed.Covers(topic.Filter.Key.Span));

    private void ReadDue(WatchTopic topic, Progress progress, long wallTime)
    {
        foreach (var key in topic.Expiries.DueAt(wallTime).Take(KeysAtOnce))
        {
            progress.Reads++;
            resolver.Read(key, [], (resolved, _) =>
            {
                if (resolved is null || resolved.NextExpiry <= wallTime) progress.ReadAfter = environment.Now + RetryMilliseconds;
                if (--progress.Reads == 0) Update(topic);
            });
        }
    }

    private void BeginListing(WatchTopic topic, Progress progress)
    {
        progress.IsListing = true;
        topic.Expiries.BeginListing();
        var (began, since) = (environment.Now, topic.Expiries.ListingFrom);
        List(default);

        void List(ReadOnlyMemory<byte> from) => pages.Request(topic, new Listing(from) { ExpiredSince = since }, page =>
        {
            if (page.Failure is not null || !page.IsLast)
            {
                List(page.Failure is null ? page.Next : from);
                return;
            }

            if (IsTooLate(topic, since)) topic.Reset(WatchResetReason.ChangesLost);
            topic.Expiries.EndListing();
            progress.IsListing = false;
            progress.ListAfter = environment.Now + Math.Max(ListingPauseMilliseconds, environment.Now - began);
            Update(topic);
        });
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
