using System.Diagnostics.Metrics;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reports the feeds and the lag of their consumers. It reads the checkpoints only on demand. Thread-safe.</summary>
internal sealed class FeedMonitor(NodeParts node)
{
    private const int PageLimit = 20;

    private readonly ThrottledRefresh _refresh = new(node.Context.Time, TimeSpan.FromSeconds(2));
    private volatile Dictionary<string, ConsumerProgress> _consumers = [];

    /// <summary>The feeds, with the checkpoints that were last read.</summary>
    public IReadOnlyList<FeedInfo> Describe(Ring ring)
    {
        if (ring.Document.Feeds.IsEmpty) return [];
        var now = node.Context.Time.GetUtcNow().ToUnixTimeMilliseconds();
        var sizes = node.Disk.Changes.FeedSizes.ToDictionary(size => size.Feed);
        var consumers = _consumers.Select(consumer => consumer.Value.Describe(consumer.Key, now / 1_000))
            .ToLookup(consumer => ring.Document.Feeds
                .Where(feed => feed.Covers(Encoding.UTF8.GetBytes(consumer.Prefix))).MaxBy(feed => feed.Retention)?.Id);
        return
        [
            .. ring.Document.Feeds.Select(feed => Describe(feed, sizes.GetValueOrDefault(feed.Id), now) with
            {
                Consumers = [.. consumers[feed.Id]],
            }),
        ];
    }

    /// <summary>Reads the checkpoints, unless there is no feed or they were read recently.</summary>
    public Task RefreshAsync() =>
        node.Context.Ring is { Document.Feeds.IsEmpty: false } ? _refresh.RunAsync(ReadAsync) : Task.CompletedTask;

    public void Show(Meter meter)
    {
        meter.CreateObservableGauge(
            "akkakv.feed.size", () => Current().Select(feed => Measure(feed.Bytes, feed)),
            "By", "Uncompressed size of this node's log, by feed");
        meter.CreateObservableGauge(
            "akkakv.feed.covered", () => Current().Select(feed => Measure(feed.CoveredSeconds, feed)),
            "s", "How long a change stays in this node's log, by feed; less than the retention while the log is full");
        meter.CreateObservableGauge("akkakv.feed.consumer_lag", Lags, "s",
            "Age of the oldest checkpoint, by feed and consumer, as of the previous scrape");
    }

    private static Measurement<double> Measure(double value, FeedInfo feed) =>
        new(value, new KeyValuePair<string, object?>("feed", feed.Prefix));

    private static FeedInfo Describe(Feed feed, FeedSize size, long now)
    {
        var isFull = size.Bytes >= feed.LimitBytes * 0.9;
        var age = (now - size.OldestTime) / 1000.0 ?? 0;
        return new FeedInfo
        {
            Prefix = Encoding.UTF8.GetString(feed.Prefix.AsSpan()),
            RetentionSeconds = feed.Retention.TotalSeconds,
            LimitBytes = feed.LimitBytes,
            Bytes = size.Bytes,
            CoveredSeconds = isFull ? Math.Clamp(Math.Round(age), 0, feed.Retention.TotalSeconds) : feed.Retention.TotalSeconds,
        };
    }

    private IReadOnlyList<FeedInfo> Current() => node.Context.Ring is { } ring ? Describe(ring) : [];

    private IEnumerable<Measurement<double>> Lags()
    {
        // A scrape does not wait for other nodes. It reads the cached checkpoints and starts the next read.
        _ = RefreshAsync();
        return
            from feed in Current()
            from consumer in feed.Consumers
            where consumer.LagSeconds is not null
            select new Measurement<double>(consumer.LagSeconds!.Value, new("feed", feed.Prefix), new("consumer", consumer.Name));
    }

    /// <summary>After a failure, the earlier checkpoints stay, so their lag grows.</summary>
    private async Task ReadAsync()
    {
        var request = new ListKeys(ConsumerKeys.Prefix) { IsFromNode = true };
        List<(string Consumer, ConsumerCheckpoint Checkpoint)> checkpoints = [];
        for (var pages = 0; pages < PageLimit && (pages == 0 || !request.From.IsEmpty); pages++)
        {
            var reply = await node.Traffic.Router.AskAsync(request, node.Context.Settings.RequestTimeout).ConfigureAwait(false);
            if (reply is not KeyPage page) return;
            foreach (var (key, row) in page.Rows)
            {
                if (ConsumerKeys.ConsumerOf(Encoding.UTF8.GetString(key.Span)) is not { } consumer) continue;
                if (ConsumerCheckpoint.Decode(row.Versions[0].Value) is { } checkpoint) checkpoints.Add((consumer, checkpoint));
            }

            request = request with { From = page.Next };
        }

        var cluster = node.Context.Ring!.Document.ClusterId;
        var now = node.Context.Time.GetUtcNow().ToUnixTimeSeconds();
        _consumers = checkpoints.GroupBy(entry => entry.Consumer, entry => entry.Checkpoint).ToDictionary(
            consumer => consumer.Key,
            consumer => ConsumerProgress.Of([.. consumer], cluster, now, _consumers.GetValueOrDefault(consumer.Key)));
    }
}
