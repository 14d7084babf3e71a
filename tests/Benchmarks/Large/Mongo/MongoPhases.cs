namespace AkkaKv.Benchmarks;

/// <summary>Runs the cold reads and overwrites of <see cref="GrowthPhases"/> against MongoDB.</summary>
internal sealed class MongoPhases(MongoServers servers, MongoTarget target, LargeOptions options, FigureLog log, CancellationToken stop)
{
    public const string Name = "MongoDB";

    private const int InFlight = ClusterWorkloads.PlainConnections;
    private const int RowsPerInsert = 100;
    private const int InsertsInFlight = 8;

    private readonly Load _load = new(target, servers);

    public static async Task RunAsync(LargeOptions options, FigureLog log, string folder, CancellationToken stop)
    {
        log.Table = options.Sizes[^1].Name;
        await using var servers = await MongoServers.StartAsync(folder, options.MongoCacheGigabytes!.Value, stop);
        using var target = new MongoTarget(servers, new LargeRows(options.Rows, options.ValueBytes, options.SpreadBytes));
        var phases = new MongoPhases(servers, target, options, log, stop);
        await phases.LoadAsync();
        await phases.WarmUpAsync();
        await phases.MeasureColdAsync("cold quorum reads", GrowthPhases.Reads);
        await phases.MeasureColdAsync("cold overwrites", GrowthPhases.Overwrites);
        log.Cost("at this size: peak resident memory so far", servers.Running.Max(process => process.PeakMemoryBytes) / 1e6, "MB");
    }

    private async Task LoadAsync()
    {
        log.Progress("loading");
        var sweep = await Sweep.RunAsync(
            options.Rows / RowsPerInsert, InsertsInFlight, options.LimitOf(LargePhase.Load),
            number => target.InsertAsync(number * RowsPerInsert, RowsPerInsert), stop);
        target.Count = sweep.Done * RowsPerInsert;
        log.Rate("load", sweep.PerSecond * RowsPerInsert, "rows/s", sweep.IsPartial);
    }

    /// <summary>Gives the JIT time for the driver, and the secondaries time to catch up.</summary>
    private async Task WarmUpAsync()
    {
        var length = new LoadLength(TimeSpan.Zero, TimeSpan.FromSeconds(options.WarmUpSeconds), int.MaxValue);
        await _load.RunClosedAsync(ClusterWorkloads.WarmUp, InFlight, length, stop);
    }

    private async Task MeasureColdAsync(string name, ClusterWorkload workload)
    {
        PageCache.Evict(servers.DataFiles);
        var readBytes = servers.Running.Sum(process => process.ReadBytes);
        var duration = TimeSpan.FromSeconds(options.Seconds);
        var result = await _load.RunClosedAsync(workload, InFlight, new LoadLength(duration / 5, duration, int.MaxValue), stop);
        if (result.Failures is { } failures)
            log.Failure(name, failures);
        GrowthPhases.Record(log, name, result.Steady, servers.Running.Sum(process => process.ReadBytes) - readBytes);
    }
}
