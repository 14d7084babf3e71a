using System.Diagnostics;
using System.Text.Json;

namespace AkkaKv.Benchmarks;

/// <summary>What a <see cref="LoadGenerator"/> sends, and where.</summary>
internal sealed record LoadPlan(IReadOnlyList<string> Addresses, bool IsEtcd, bool IsHttpOnly, RowSet Rows, int Rate);

/// <summary>The requests of the open loop, and the times at which the client hedged a write, by <see cref="MonotonicClock"/>.</summary>
internal sealed record LatencyResult(IReadOnlyList<LatencySample> Samples, IReadOnlyList<long> HedgeTimes);

/// <summary>Runs a <see cref="LoadGenerator"/> in its own process, so that each build is measured with its own client.</summary>
internal sealed class LoadProcess : IDisposable
{
    public const string Verb = "latency-load";

    private readonly Process _child;

    /// <param name="clientFolder">The folder of the client libraries; null for those of this build.</param>
    public LoadProcess(string? clientFolder)
    {
        // A real client does not wait for the servers' CPUs. Without the right to raise a priority, nice warns and continues.
        List<string> arguments = ["-n", "-10", Machine.Dotnet, typeof(LoadProcess).Assembly.Location, Verb];
        if (clientFolder is not null) arguments.Add(clientFolder);
        _child = Process.Start(new ProcessStartInfo("nice", arguments) { RedirectStandardInput = true, RedirectStandardOutput = true })!;
    }

    /// <summary>Loads the rows and starts the open loop. Returns the peak rate, in requests per second.</summary>
    public Task<double> StartAsync(LoadPlan plan, CancellationToken stop) => ExchangeAsync<double>(JsonSerializer.Serialize(plan), stop);

    public Task<LatencyResult> StopAsync(CancellationToken stop) => ExchangeAsync<LatencyResult>("stop", stop);

    public void Dispose()
    {
        _child.Kill();
        _child.Dispose();
    }

    private async Task<T> ExchangeAsync<T>(string line, CancellationToken stop)
    {
        await _child.StandardInput.WriteLineAsync(line.AsMemory(), stop);
        var response = await _child.StandardOutput.ReadLineAsync(stop) ?? throw new InvalidOperationException("The load generator has exited.");
        return JsonSerializer.Deserialize<T>(response)!;
    }
}
