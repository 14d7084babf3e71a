using System.Diagnostics;
using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>Unmodified job queues use two node processes while the third is killed, paused and cut off.</summary>
[Soak("redis-faults")]
public sealed class JobQueueFaultTests(ITestOutputHelper output)
{
    private const int JobsPerPhase = 40;
    private const int JobsPerBatch = 5;
    private const int MaximumBacklog = 30;
    private const int MaximumJobs = 20_000;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    private readonly int[] _ports = ProcessCluster.FreePorts(3);

    /// <summary>Varies between runs, because the node may or may not coordinate the queue's keys.</summary>
    private readonly int _faulty = TestSize.Number("AKKAKV_SEED", Random.Shared.Next(1, 1_000_000)) % 3;

    private int[] Healthy => [(_faulty + 1) % 3, (_faulty + 2) % 3];

    [Fact]
    public Task Hangfire_should_lose_no_acknowledged_job() => CheckAsync(port => new HangfireQueue(port));

    [ProgramFact(ClientScripts.Python)]
    public Task Celery_should_lose_no_acknowledged_job() => CheckAsync(ScriptedQueue.Celery);

    [ProgramFact(ClientScripts.NodeJs)]
    public Task BullMq_should_lose_no_acknowledged_job() => CheckAsync(ScriptedQueue.BullMq);

    private async Task CheckAsync(Func<int, IJobQueue> connect)
    {
        output.WriteLine($"The faults affect n{_faulty}.");
        await using var cluster = await ProcessCluster.StartAsync(
            "akkakv.trials.cut-links = on", hoconOf: node => $"akkakv.redis.port = {_ports[node]}", loops: new LoopCounts());
        await Task.WhenAll(_ports.Select(RedisWarmUp.RunAsync));
        await using var queue = connect(_ports[Healthy[0]]);
        foreach (var node in Healthy) queue.StartWorker(_ports[node]);
        try
        {
            var faults = InjectFaultsAsync(cluster, queue);
            await Task.WhenAll(faults, ProduceAsync(queue, faults));

            // The libraries deliver at least once, so a job may run twice, or run without having been acknowledged.
            await Eventually.HoldsAsync(Limit, () => Unfinished(queue).Count == 0, "every acknowledged job has run");
        }
        finally
        {
            var (runs, jobs) = (queue.Completed.Count, queue.Completed.Distinct().Count());
            output.WriteLine($"{queue.Acknowledged.Count} jobs acknowledged, {jobs} completed in {runs} runs");
            output.WriteLine($"Unfinished: {string.Join(' ', Unfinished(queue))}\n{queue.Log}");
        }
    }

    private static async Task ProduceAsync(IJobQueue queue, Task faults)
    {
        for (var next = 0; next < MaximumJobs && !faults.IsCompleted; next += JobsPerBatch)
        {
            await queue.EnqueueAsync(JobNames.Range(next, JobsPerBatch));
            await Eventually.HoldsAsync(Limit, () => Unfinished(queue).Count < MaximumBacklog || faults.IsCompleted, "the backlog shrank");
        }
    }

    private async Task InjectFaultsAsync(ProcessCluster cluster, IJobQueue queue)
    {
        using var http = new HttpClient();
        await ProgressAsync("before the faults");

        await cluster.KillAsync(_faulty);
        await ProgressAsync("while the node was down");
        await cluster.StartAsync(_faulty);
        await RecoverAsync();

        cluster[_faulty].Pause();
        await ProgressAsync("while the node was paused");
        cluster[_faulty].Continue();
        await RecoverAsync();

        await PostAsync(_faulty, $"/cluster/links:cut?node=n{Healthy[0]},n{Healthy[1]}");
        foreach (var node in Healthy) await PostAsync(node, $"/cluster/links:cut?node=n{_faulty}");
        await ProgressAsync("while the node was cut off");
        for (var node = 0; node < _ports.Length; node++) await PostAsync(node, "/cluster/links:restore");
        await RecoverAsync();

        async Task RecoverAsync()
        {
            await cluster.UntilReadyAsync(0, 1, 2);
            await ProgressAsync("after the node returned");
        }

        async Task ProgressAsync(string phase)
        {
            var (target, watch) = (queue.Completed.Count + JobsPerPhase, Stopwatch.StartNew());
            await Eventually.HoldsAsync(Limit, () => queue.Completed.Count >= target, $"{JobsPerPhase} jobs ran {phase}");
            output.WriteLine($"{JobsPerPhase} jobs ran in {watch.Elapsed.TotalSeconds:F1} s {phase}");
        }

        async Task PostAsync(int node, string path)
        {
            using var response = await http.PostAsync(cluster.HttpOf(node, path), null);
            response.EnsureSuccessStatusCode();
        }
    }

    private static List<string> Unfinished(IJobQueue queue) => [.. queue.Acknowledged.Except(queue.Completed)];
}
