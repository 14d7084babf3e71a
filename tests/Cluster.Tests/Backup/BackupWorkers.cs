using AkkaKv.Cluster.Tests;

namespace AkkaKv.Cli.Tests;

internal static class BackupWorkers
{
    /// <summary>Runs all workers of a <c>backup</c> command at once. Each must succeed.</summary>
    public static async Task<CliRun[]> RunAsync(InProcessCluster cluster, int count, params string[] args)
    {
        var runs = await Task.WhenAll(Enumerable.Range(1, count).Select(
            number => Task.Run(() => cluster.RunAsync(["backup", .. args, "--worker", $"{number}/{count}", "--json"]))));
        Assert.All(runs, run => Assert.True(run.ExitCode == ExitCode.Success, $"{run.ExitCode}: {run.Error}{run.Text}"));
        return runs;
    }
}
