using System.Runtime.InteropServices;

namespace AkkaKv.Benchmarks;

/// <summary>Wraps a suite that starts servers. Ctrl-C prints the partial results, and the data directory is always deleted.</summary>
internal static class SuiteRun
{
    public static string FolderIn(string directory) => Path.Combine(directory, $"akkakv-benchmark-{Environment.ProcessId}");

    /// <param name="report">Printed at the end.</param>
    /// <param name="folder">Deleted at the end.</param>
    /// <param name="jsonFile">The file for a JSON copy of the report, or null for none.</param>
    /// <param name="runAsync">The run.</param>
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(Report report, string folder, string? jsonFile, Func<CancellationToken, Task> runAsync)
    {
        using var stop = new CancellationTokenSource();
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        try
        {
            await runAsync(stop.Token);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            await Console.Error.WriteLineAsync("Interrupted. The results are partial.");
        }
        finally
        {
            if (Directory.Exists(folder))
                Directory.Delete(folder, recursive: true);
        }

        report.Print(Console.Out);
        if (jsonFile is not null)
            report.WriteJson(jsonFile);
        return report.HasFailures || stop.IsCancellationRequested ? 1 : 0;

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stop.Cancel();
        }
    }
}
