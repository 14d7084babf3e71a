namespace AkkaKv.Cluster.Tests;

[Soak("processes")]
public sealed class ProcessClusterTests
{
    [Fact]
    public async Task Crashed_node_should_fail_the_test_with_its_output_even_after_a_restart()
    {
        var failure = await Assert.ThrowsAsync<InvalidOperationException>(async () =>
        {
            await using var cluster = await ProcessCluster.StartAsync();
            await cluster.KillAsync(1);
            await Eventually.HoldsAsync(TimeSpan.FromMinutes(1), () => Task.FromResult(TryAbort(cluster[2])), "n2 has aborted");
            cluster.Begin(2);
        });

        Assert.StartsWith("n2 crashed with exit code 134", failure.Message, StringComparison.Ordinal);
        Assert.Contains("n2 serves requests", failure.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("n1 crashed", failure.Message, StringComparison.Ordinal);
    }

    /// <summary>The runtime survives the first SIGABRT from another process.</summary>
    private static bool TryAbort(ChildProcess process)
    {
        if (process.IsRunning) process.Signal("-ABRT");
        return !process.IsRunning;
    }
}
