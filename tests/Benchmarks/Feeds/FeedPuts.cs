namespace AkkaKv.Benchmarks;

/// <summary>Compares the same puts with and without a feed, inside and outside its prefix.</summary>
internal sealed class FeedPuts(FeedCluster cluster, Report report, FeedOptions options)
{
    public const string Table = "Puts";

    private const string Prefix = "fed/";
    private const int Keys = 100_000;

    private readonly (string Name, PutTarget Target)[] _workloads =
    [
        ("puts of the prefix", new PutTarget(cluster.Client, "fed", Keys, FeedCluster.Value)),
        ("puts of the prefix with a TTL", new PutTarget(cluster.Client, "fed/ttl", Keys, FeedCluster.Value)
        {
            Options = new AkkaKvWriteOptions { TimeToLive = TimeSpan.FromHours(1) },
        }),
        ("other puts", new PutTarget(cluster.Client, "etc", Keys, FeedCluster.Value)),
    ];

    /// <summary>The first feed also adds the rule for consumers, which both sides then have.</summary>
    public async Task WarmUpAsync(CancellationToken stop)
    {
        await cluster.DeclareAsync(Prefix);
        var length = new LoadLength(TimeSpan.Zero, TimeSpan.FromSeconds(options.WarmUpSeconds) / _workloads.Length, int.MaxValue);
        foreach (var (name, target) in _workloads) await LoadAsync(name, FeedSuite.Feed, target, length, stop);
        await cluster.DropAsync(Prefix);
    }

    public async Task RunAsync(CancellationToken stop)
    {
        var hasFeed = false;
        for (var run = 0; run < 2 * options.Rounds; run++)
        {
            // The sides take turns at going first.
            var needsFeed = (run + (run / 2)) % 2 == 1;
            if (needsFeed != hasFeed) await (needsFeed ? cluster.DeclareAsync(Prefix) : cluster.DropAsync(Prefix));
            hasFeed = needsFeed;
            foreach (var (name, target) in _workloads) await MeasureAsync(name, hasFeed ? FeedSuite.Feed : FeedSuite.Baseline, target, stop);
        }

        if (hasFeed) await cluster.DropAsync(Prefix);
    }

    private async Task MeasureAsync(string name, string system, PutTarget target, CancellationToken stop)
    {
        var length = new LoadLength(TimeSpan.FromSeconds(0.5), TimeSpan.FromSeconds(options.Seconds), int.MaxValue);
        await cluster.WaitUntilIdleAsync();
        var before = await cluster.MetricsAsync();
        var result = await LoadAsync(name, system, target, length, stop);
        var after = await cluster.MetricsAsync();
        var steady = result.Steady;
        await Console.Error.WriteLineAsync($"{name}, {system}: {Report.Text(steady.DonePerSecond)} per second", stop);
        Figure[] figures =
        [
            new(name, steady.DonePerSecond, "ops/s", MoreIsBetter: true),
            new($"{name}: server CPU", steady.Used.ServerCpuSeconds * 1e6 / Math.Max(1, steady.Done), "µs/op", MoreIsBetter: false),
            new($"{name}: syncs", 1_000 * PerPut("akkakv_storage_log_syncs_total"), "per 1,000", MoreIsBetter: false),
        ];
        foreach (var figure in figures) report.Add(Table, system, figure);
        if (system == FeedSuite.Feed)
            report.Add(Table, system, new Figure($"{name}: logged changes", PerPut("akkakv_feed_size_bytes"), "B/op", MoreIsBetter: false));

        double PerPut(string metric) =>
            (after.GetValueOrDefault(metric) - before.GetValueOrDefault(metric)) / Math.Max(1, result.Start.Done + steady.Done);
    }

    private async Task<LoadResult> LoadAsync(string name, string system, PutTarget target, LoadLength length, CancellationToken stop)
    {
        var workload = new ClusterWorkload(name, WriteShare: 1, W: 2, R: 2, WriteTarget.Lanes);
        var result = await new Load(target, cluster.Nodes).RunClosedAsync(workload, WriteTarget.Lanes, length, stop);
        if (result.Failures is { } failures) report.AddFailure(Table, system, name, failures);
        return result;
    }
}
