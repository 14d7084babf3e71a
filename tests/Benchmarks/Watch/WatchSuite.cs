using System.Diagnostics;
using System.Text;

namespace AkkaKv.Benchmarks;

/// <summary>Measures the time from the start of a write until watchers receive it, and what the watchers cost the servers.</summary>
internal static class WatchSuite
{
    private const int WarmUpWritesPerSecond = 2000;
    private const double BytesPerMebibyte = 1024 * 1024;

    /// <summary>How long events may arrive after the last write has been acknowledged.</summary>
    private static readonly TimeSpan DeliveryLimit = TimeSpan.FromSeconds(3);

    public static async Task<int> RunAsync(WatchOptions options)
    {
        var report = new Report(new ReportHead([.. options.Workloads.Select(workload => workload.Title)], options.Systems, options.Rounds, options, HasRatios: false));
        report.AddNote($"{options.Watchers:N0} watchers. Memory and CPU time are the sums over three servers.");
        using var stop = new CancellationTokenSource();
        Console.CancelKeyPress += (_, press) =>
        {
            press.Cancel = true;
            stop.Cancel();
        };
        for (var round = 1; round <= options.Rounds; round++)
        {
            foreach (var (workload, name) in options.Workloads.SelectMany(workload => options.Systems.Select(name => (workload, name))))
            {
                await Console.Error.WriteLineAsync($"Round {round}: {name}, {workload.Title}");
                var folder = Directory.CreateTempSubdirectory("akkakv-watch-");
                try
                {
                    await using var system = await WatchSystem.StartAsync(name, folder.FullName, stop.Token);
                    foreach (var figure in await MeasureAsync(system, workload, options, stop.Token)) report.Add(workload.Title, name, figure);
                }
                catch (Exception e) when (!stop.IsCancellationRequested)
                {
                    report.AddFailure(workload.Title, name, "watch", e.Message);
                }
                finally
                {
                    folder.Delete(recursive: true);
                }
            }
        }

        report.Print(Console.Out);
        if (options.JsonFile is { } file) report.WriteJson(file);
        return report.HasFailures ? 1 : 0;
    }

    private static async Task<Figure[]> MeasureAsync(WatchSystem system, WatchWorkload workload, WatchOptions options, CancellationToken stop)
    {
        var (servers, deliveries, writes) = (system.Servers, new Deliveries(), 0L);
        await WriteAsync(system.Writer, number => $"unwatched/{number % options.Watchers}", WarmUpWritesPerSecond, options.WarmUpSeconds, stop);
        var (memoryBefore, setUp) = (servers.MemoryBytes, Stopwatch.StartNew());
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var watchers = Task.Run(() => system.WatchAsync([.. Enumerable.Range(0, options.Watchers).Select(workload.TargetOf)], deliveries, end.Token), stop);
        try
        {
            if (!await UntilAsync(() => deliveries.Established >= options.Watchers, ServerGroup.StartLimit))
                throw new TimeoutException($"Only {deliveries.Established} watches were established.");
            setUp.Stop();
            await WriteAsync(system.Writer, NextKey, workload.WritesPerSecond, options.WarmUpSeconds, stop);

            deliveries.BeginMeasurement();
            var cpuBefore = servers.CpuSeconds;
            var acknowledged = await WriteAsync(system.Writer, NextKey, workload.WritesPerSecond, options.Seconds, stop);
            var expected = (long)acknowledged * workload.EventsPerWrite(options.Watchers);
            await UntilAsync(() => deliveries.Count >= expected, DeliveryLimit);
            return
            [
                new("delivery p50", deliveries.Latency.MillisecondsAt(0.5), "ms", MoreIsBetter: false),
                new("delivery p99", deliveries.Latency.MillisecondsAt(0.99), "ms", MoreIsBetter: false),
                new("events delivered", 100.0 * deliveries.Count / expected, "%", MoreIsBetter: true),
                new("CPU per event", 1e6 * (servers.CpuSeconds - cpuBefore) / Math.Max(1, deliveries.Count), "µs", MoreIsBetter: false),
                new("start all watches", setUp.Elapsed.TotalSeconds, "s", MoreIsBetter: false),
                new("memory without watchers", memoryBefore / BytesPerMebibyte, "MiB", MoreIsBetter: false),
                new("memory with watchers", servers.MemoryBytes / BytesPerMebibyte, "MiB", MoreIsBetter: false),
            ];
        }
        finally
        {
            await end.CancelAsync();
            await watchers.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        string NextKey(int _) => workload.KeyOf(writes++, options.Watchers);

        async Task<bool> UntilAsync(Func<bool> condition, TimeSpan limit)
        {
            using var polls = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
            for (var waited = Stopwatch.StartNew(); !condition() && waited.Elapsed < limit; await polls.WaitForNextTickAsync(stop))
            {
                if (watchers.IsCompleted) await watchers;
            }

            return condition();
        }
    }

    /// <summary>Starts writes at a fixed rate, without waiting for earlier ones. Returns their number once all have succeeded.</summary>
    private static async Task<int> WriteAsync(IClusterDriver writer, Func<int, string> keyOf, int perSecond, int seconds, CancellationToken stop)
    {
        var (total, elapsed) = (perSecond * seconds, Stopwatch.StartNew());
        List<Task<Answer>> writes = [];
        using var ticks = new PeriodicTimer(TimeSpan.FromMilliseconds(1));
        while (elapsed.Elapsed.TotalSeconds < seconds || writes.Count < total)
        {
            while (writes.Count < total && writes.Count <= elapsed.Elapsed.TotalSeconds * perSecond)
                writes.Add(writer.PutAsync(writes.Count, Encoding.UTF8.GetBytes(keyOf(writes.Count)), Deliveries.NewValue(), w: 2).AsTask());
            await ticks.WaitForNextTickAsync(stop);
        }

        var failure = (await Task.WhenAll(writes)).Select(answer => answer.Failure).FirstOrDefault(kind => kind is not null);
        return failure is null ? total : throw new IOException($"A write failed: {failure}.");
    }
}
