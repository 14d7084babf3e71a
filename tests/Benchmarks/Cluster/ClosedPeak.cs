namespace AkkaKv.Benchmarks;

/// <summary>Measures the peak throughput of three nodes for one workload, in the same way as the cluster suite.</summary>
internal static class ClosedPeak
{
    /// <summary>Loads every row, then returns the closed-loop throughput in operations per second.</summary>
    /// <exception cref="InvalidOperationException">Operations failed, so the result is not meaningful.</exception>
    public static async Task<double> FindAsync(
        AkkaKvServers servers, LoadRows rows, ClusterWorkload workload, ClusterOptions options, CancellationToken stop)
    {
        await using var driver = new AkkaKvDriver(servers, options.Clients);
        var target = new DriverTarget(driver, rows);
        await target.FillAsync(stop);
        var length = new LoadLength(
            TimeSpan.FromSeconds(options.RampUpSeconds), TimeSpan.FromSeconds(options.Seconds), options.OperationsLimit);
        var result = await new Load(target, servers).RunClosedAsync(workload, workload.Concurrency, length, stop);
        return result.Failures is { } failures
            ? throw new InvalidOperationException($"Could not measure the peak throughput: {failures}")
            : Math.Max(2, result.Steady.DonePerSecond);
    }
}
