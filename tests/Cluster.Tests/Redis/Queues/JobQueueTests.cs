using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>Unmodified job queues build a backlog through one node, and workers on the other two nodes process it.</summary>
[Soak("redis")]
public sealed class JobQueueTests(RedisNodes nodes, ITestOutputHelper output) : IClassFixture<RedisNodes>
{
    private const int PageBytes = 4096;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    private int ProducerPort => nodes.Cluster.RedisPortOf(0);

    [Fact]
    public async Task Hangfire_should_run_every_job_once()
    {
        // Other tests share the CPU, so the connections get more time.
        await using var queue = new HangfireQueue(ProducerPort, "connectTimeout=60000,syncTimeout=60000");
        await CheckAsync(queue, "{hangfire}:queue:default", backlog: 280);
    }

    [ProgramFact(ClientScripts.Python)]
    public async Task Celery_should_run_every_job_once()
    {
        await using var queue = ScriptedQueue.Celery(ProducerPort);
        await CheckAsync(queue, "celery", backlog: 40);
    }

    [ProgramFact(ClientScripts.NodeJs)]
    public async Task BullMq_should_run_every_job_once()
    {
        await using var queue = ScriptedQueue.BullMq(ProducerPort);
        await CheckAsync(queue, "bull:jobs:wait", backlog: 100);
    }

    private async Task CheckAsync(IJobQueue queue, string list, int backlog)
    {
        var jobs = JobNames.Range(0, backlog + 10);
        try
        {
            await queue.EnqueueAsync(jobs[..backlog]);
            Assert.Equal(backlog, queue.Acknowledged.Count);
            var bytes = (await nodes.Database().ListRangeAsync(list)).Sum(element => element.Length());
            Assert.True(bytes > 2 * PageBytes, $"The backlog must span at least three pages, but has {bytes} bytes.");

            queue.StartWorker(nodes.Cluster.RedisPortOf(1));
            queue.StartWorker(nodes.Cluster.RedisPortOf(2));
            await Eventually.HoldsAsync(Limit, () => queue.Completed.Count >= backlog, "the workers processed the backlog");
            await queue.EnqueueAsync(jobs[backlog..]);
            await Eventually.HoldsAsync(Limit, () => queue.Completed.Count >= jobs.Length, "the idle workers processed the new jobs");
            await Eventually.HoldsAsync(Limit, async () => await queue.CountSucceededAsync() == jobs.Length, "every result was recorded");

            Assert.Equal(jobs.Order(), queue.Completed.Order());
            Assert.False(await nodes.Database().KeyExistsAsync(list));
        }
        finally
        {
            output.WriteLine($"{queue.Acknowledged.Count} jobs acknowledged, {queue.Completed.Count} completed\n{queue.Log}");
        }
    }
}
