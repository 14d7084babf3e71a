using System.Text.Json;

namespace AkkaKv.Benchmarks;

/// <summary>One run of <c>bullmq-load.cjs</c>. Latencies are milliseconds from the creation of a job to its completion.</summary>
internal sealed record BullMqLoad(double PerSecond, double P50, double P99, string? Failure)
{
    /// <summary>A rate of 0 runs as many jobs as possible. The program comes from <c>.ci/install</c>.</summary>
    public static async Task<BullMqLoad> RunAsync(int[] ports, int seconds, int rate, CancellationToken stop)
    {
        var script = Path.Combine(AppContext.BaseDirectory, "Collections", "bullmq-load.cjs");
        var output = await LoadProgram.RunAsync("node-with-redis", [script, $"{seconds}", $"{rate}", .. ports.Select(port => $"{port}")], stop);
        return JsonSerializer.Deserialize<BullMqLoad>(output.Split('\n')[^1], JsonSerializerOptions.Web)!;
    }
}
