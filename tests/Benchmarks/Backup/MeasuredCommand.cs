using System.Diagnostics;
using System.Globalization;
using System.Text.Json;

namespace AkkaKv.Benchmarks;

/// <summary>A finished run of <c>akkakv</c> in its own process. Its memory and reads are sampled, so they omit the last moment.</summary>
/// <param name="Json">The command's output.</param>
/// <param name="Seconds">The time from the start of the process to its exit.</param>
/// <param name="PeakMemoryBytes">Its highest resident memory.</param>
/// <param name="ReadBytes">The bytes that it read from the disk, not counting the page cache.</param>
internal sealed record MeasuredCommand(JsonElement Json, double Seconds, long PeakMemoryBytes, long ReadBytes)
{
    private static readonly TimeSpan SampleInterval = TimeSpan.FromMilliseconds(50);

    /// <exception cref="InvalidOperationException">The command failed.</exception>
    public static async Task<MeasuredCommand> RunAsync(AkkaKvServers servers, string[] arguments, CancellationToken stop)
    {
        var addresses = string.Join(',', servers.HttpAddresses);
        var start = new ProcessStartInfo(
            Machine.Dotnet,
            [Path.Combine(AppContext.BaseDirectory, "akkakv.dll"), .. arguments, "--json", "--server", addresses])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        var clock = Stopwatch.StartNew();
        using var process = Process.Start(start)!;
        using var killing = stop.Register(process.Kill);
        var (output, error) = (process.StandardOutput.ReadToEndAsync(stop), process.StandardError.ReadToEndAsync(stop));
        var (exit, memory, reads) = (process.WaitForExitAsync(CancellationToken.None), 0L, 0L);
        while (!exit.IsCompleted)
        {
            memory = Math.Max(memory, 1024 * Sample(process, "status", "VmHWM:"));
            reads = Math.Max(reads, Sample(process, "io", "read_bytes:"));
            await exit.WaitAsync(SampleInterval, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        stop.ThrowIfCancellationRequested();
        return process.ExitCode == 0
            ? new MeasuredCommand(JsonSerializer.Deserialize<JsonElement>(await output), clock.Elapsed.TotalSeconds, memory, reads)
            : throw new InvalidOperationException($"akkakv {string.Join(' ', arguments)} exited with {process.ExitCode}: {await error}");
    }

    /// <summary>Reads a counter from procfs; 0 once the process has exited.</summary>
    private static long Sample(Process process, string file, string name)
    {
        try
        {
            var line = File.ReadLines($"/proc/{process.Id}/{file}").FirstOrDefault(line => line.StartsWith(name, StringComparison.Ordinal));
            return line is null ? 0 : long.Parse(line[name.Length..].Trim().Split(' ')[0], CultureInfo.InvariantCulture);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }
}
