namespace AkkaKv.Benchmarks;

/// <summary>One kind of request, which chooses its own order or customer.</summary>
/// <param name="Name">The prefix of the figures' names.</param>
/// <param name="InFlight">The number of concurrent requests.</param>
/// <param name="SendAsync">Sends a request, and returns the kind of failure or null.</param>
internal sealed record OrderWorkload(string Name, int InFlight, Func<ValueTask<string?>> SendAsync) : ILoadTarget
{
    public int Count => 1;

    public ValueTask<string?> OperateAsync(ClusterWorkload workload, int lane, int row, bool isWrite) => SendAsync();
}

/// <summary>Runs workloads against an <see cref="IOrderStore"/>, and records their rates and what a request costs.</summary>
internal sealed class OrderMeter(IOrderStore store, FigureLog log, CancellationToken stop)
{
    private const long IdleWriteBytesPerSecond = 1 << 20;
    private const int SettleLimitSeconds = 20;

    public async Task<LoadResult> RunAsync(OrderWorkload workload, TimeSpan duration)
    {
        var mix = new ClusterWorkload(workload.Name, WriteShare: 1, W: 2, R: 2, workload.InFlight);
        var length = new LoadLength(duration / 10, duration, int.MaxValue);
        var result = await new Load(workload, store.Servers).RunClosedAsync(mix, workload.InFlight, length, stop);
        if (result.Failures is { } failures) log.Failure(workload.Name, failures);
        return result;
    }

    public async Task<LoadWindow> MeasureAsync(OrderWorkload workload, TimeSpan duration)
    {
        var countersBefore = await store.CountersAsync();
        var readBefore = store.Servers.ReadBytes;
        var (start, steady, _) = await RunAsync(workload, duration);
        var name = workload.Name;
        log.Rate(name, steady.DonePerSecond, "ops/s");
        log.Cost($"{name}: p50", steady.Latencies.MillisecondsAt(0.5), "ms");
        log.Cost($"{name}: p99", steady.Latencies.MillisecondsAt(0.99), "ms");
        log.Cost($"{name}: server CPU", steady.Used.ServerCpuSeconds * 1e6 / steady.Done, "s/Mop");
        log.Cost($"{name}: loopback", (double)steady.Used.LoopbackBytes / steady.Done, "B/op");
        log.Cost($"{name}: disk writes", (double)steady.Used.WrittenBytes / steady.Done, "B/op");
        if (steady.Used.AllocatedBytes is { } allocated) log.Cost($"{name}: server allocation", (double)allocated / steady.Done, "B/op");

        double requests = start.Done + steady.Done + workload.InFlight;
        log.Cost($"{name}: disk reads", (store.Servers.ReadBytes - readBefore) / requests, "B/op");
        foreach (var (counter, value) in await store.CountersAsync())
            log.Cost($"{name}: {counter}", (value - countersBefore[counter]) / requests, "per op");
        return steady;
    }

    /// <summary>Measures two workloads in rounds, in which they take turns at going first, and returns the results of each round.</summary>
    public static async Task<List<(LoadWindow Own, LoadWindow Baseline)>> InterleaveAsync(
        int rounds, Func<Task<LoadWindow>> measureAsync, Func<Task<LoadWindow>> measureBaselineAsync)
    {
        List<(LoadWindow, LoadWindow)> results = [];
        for (var round = 0; round < rounds; round++)
        {
            var baseline = round % 2 == 0 ? await measureBaselineAsync() : null;
            var own = await measureAsync();
            results.Add((own, baseline ?? await measureBaselineAsync()));
        }

        return results;
    }

    /// <summary>Waits until the servers have stopped writing to disk, for a limited time.</summary>
    public async Task SettleAsync()
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        for (var waited = 0; waited < SettleLimitSeconds; waited++)
        {
            var before = store.Servers.WrittenBytes;
            await timer.WaitForNextTickAsync(stop);
            if (store.Servers.WrittenBytes - before < IdleWriteBytesPerSecond) return;
        }

        log.Note($"The servers were still writing after {SettleLimitSeconds} s without requests.");
    }
}
