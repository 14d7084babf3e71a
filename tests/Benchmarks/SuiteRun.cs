namespace AkkaKv.Benchmarks;

/// <summary>Runs a suite in a temporary folder until it ends or is interrupted, and prints its report.</summary>
internal static class SuiteRun
{
    /// <summary>Returns the exit code.</summary>
    public static async Task<int> RunAsync(Report report, string directory, string? jsonFile, Func<string, CancellationToken, Task> measure)
    {
        using var stop = new CancellationTokenSource();
        Console.CancelKeyPress += (_, press) =>
        {
            press.Cancel = true;
            stop.Cancel();
        };
        var folder = Directory.CreateDirectory(Path.Combine(directory, $"akkakv-benchmark-{Guid.NewGuid():N}"));
        try
        {
            await measure(folder.FullName, stop.Token);
        }
        finally
        {
            folder.Delete(recursive: true);
        }

        report.Print(Console.Out);
        if (jsonFile is not null) report.WriteJson(jsonFile);
        return report.HasFailures ? 1 : 0;
    }
}
