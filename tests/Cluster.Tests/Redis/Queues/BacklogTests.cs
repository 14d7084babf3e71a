using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>Unmodified libraries maintain and empty a large backlog, first on Valkey as the control, and then on small nodes.</summary>
/// <remarks>
/// Each program checks its own results, prints <c>step NAME: TIME, OUTCOME</c> after each step, and exits with 1 if a step failed. A node
/// is killed when the program prints <c>halfway</c>, and restarted after the step <c>expire</c>. The clients use another node.
/// </remarks>
[Soak("backlogs")]
[Collection(nameof(BacklogTests))]
[CollectionDefinition(nameof(BacklogTests), DisableParallelization = true)]
public sealed class BacklogTests(ITestOutputHelper output)
{
    private const int KilledNode = 2;

    private static readonly int Jobs = TestSize.Number("AKKAKV_BACKLOG_JOBS", 10_000);
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(30);

    private delegate Task Scenario(int port, Func<Task> killNode, Func<Task> restartNode);

    [ProgramFact(ValkeyProcess.Program, ClientScripts.NodeJs)]
    public Task BullMq_should_maintain_and_empty_a_backlog() => CheckProgramAsync(ClientScripts.NodeJs, "bullmq-backlog.cjs");

    [ProgramFact(ValkeyProcess.Program, ClientScripts.Python)]
    public Task Celery_should_maintain_and_empty_a_backlog() => CheckProgramAsync(ClientScripts.Python, "celery_backlog.py");

    [ProgramFact(ValkeyProcess.Program, ClientScripts.Python)]
    public Task Rq_should_maintain_and_empty_a_backlog() => CheckProgramAsync(ClientScripts.Python, "rq_backlog.py");

    [ProgramFact(ValkeyProcess.Program, ClientScripts.Python)]
    public Task Django_and_redis_py_should_complete_large_batches() => CheckProgramAsync(ClientScripts.Python, "large_batches.py");

    [ProgramFact(ValkeyProcess.Program)]
    public Task Hangfire_should_maintain_and_empty_a_backlog() => CheckAsync(async (port, killNode, restartNode) =>
    {
        await using var queue = new HangfireQueue(port) { ProducerThreads = 32 };
        await new HangfireBacklog(queue, port, Jobs, output).RunAsync(killNode, restartNode);
    });

    private Task CheckProgramAsync(string interpreter, string file) => CheckAsync(async (port, killNode, restartNode) =>
    {
        await using var program = new ChildProcess([interpreter, file, $"{port}", $"{Jobs}"], ClientScripts.Folder);
        try
        {
            await program.WaitForLineAsync("halfway", Limit);
            await killNode();
            await program.WaitForLineAsync("step expire:", Limit);
            await restartNode();
            Assert.Equal(0, await program.WaitForExitAsync(Limit));
        }
        finally
        {
            output.WriteLine(program.Log);
        }
    });

    private async Task CheckAsync(Scenario run)
    {
        output.WriteLine($"Valkey, {Jobs} jobs");
        await using (var valkey = await ValkeyServer.StartAsync())
            await run(valkey.Port, () => Task.CompletedTask, () => Task.CompletedTask);

        output.WriteLine($"AkkaKv, {Jobs} jobs");
        var ports = ProcessCluster.FreePorts(3);
        await using var cluster = await ProcessCluster.StartAsync("akkakv.memory = 512MiB", hoconOf: node => $"akkakv.redis.port = {ports[node]}");
        try
        {
            await Task.WhenAll(ports.Select(RedisWarmUp.RunAsync));
            await run(ports[0], () => cluster.KillAsync(KilledNode), () => cluster.StartAsync(KilledNode));
            await cluster.UntilReadyAsync(0, 1, 2);
        }
        catch
        {
            for (var node = 0; node < ports.Length; node++) output.WriteLine($"Log of n{node}:\n{cluster[node].Log}");
            throw;
        }
    }
}
