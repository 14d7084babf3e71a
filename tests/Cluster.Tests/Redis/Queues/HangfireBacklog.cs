using System.Diagnostics;
using Hangfire;
using Hangfire.Redis.StackExchange;
using Hangfire.Storage;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>The steps of <see cref="BacklogTests"/> for Hangfire.</summary>
internal sealed class HangfireBacklog(HangfireQueue queue, int port, int size, ITestOutputHelper output)
{
    private const string QueueName = "default";
    private const int PageJobs = 1_000;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    private readonly IMonitoringApi _monitor = queue.Storage.GetMonitoringApi();
    private readonly List<string> _listedIds = [];

    /// <summary>The jobs at the head of the queue, some of which fail their first attempt.</summary>
    private string[] FirstJobs => JobNames.Range(0, Scaled(1_000));

    private string[] DelayedJobs => Names($"{JobNames.Delayed}-batch", Scaled(1_000));

    public async Task RunAsync(Func<Task> killNode, Func<Task> restartNode)
    {
        await StepAsync("enqueue", () => AddAsync([.. FirstJobs, .. Names("waiting", size - FirstJobs.Length)]));
        await StepAsync("delay", DelayAsync);
        await StepAsync("stall", StallAsync);
        await StepAsync("process and retry", () => ProcessAsync(killNode));
        await StepAsync("expire", ExpireAsync);
        await restartNode();
        await StepAsync("refill", () => AddAsync(Names("refill", Math.Max(0, size - (int)_monitor.EnqueuedCount(QueueName)))));
        await StepAsync("list", () => Task.Run(ListJobs));
        await StepAsync("empty", () => Task.Run(Empty));
    }

    private static string[] Names(string prefix, int count) => [.. Enumerable.Range(0, count).Select(number => $"{prefix}-{number}")];

    /// <summary>Makes a server put due jobs at the head of the queue, so that they run before the backlog.</summary>
    private static RedisStorageOptions ServerOptions() => new() { LifoQueues = [QueueName] };

    /// <summary>Reduces a batch in proportion if the backlog has fewer than 10,000 jobs.</summary>
    private int Scaled(int count) => (int)Math.Ceiling(count * Math.Min(1, size / 10_000.0));

    private async Task StepAsync(string name, Func<Task> step)
    {
        var watch = Stopwatch.StartNew();
        await step();
        Assert.Equal(0, _monitor.FailedCount());
        output.WriteLine($"step {name}: {watch.Elapsed.TotalSeconds:F1} s, ok");
    }

    private async Task AddAsync(string[] jobs)
    {
        var expected = queue.Acknowledged.Count + jobs.Length;
        await queue.EnqueueAsync(jobs);
        Assert.True(queue.Acknowledged.Count == expected, $"Some jobs were not enqueued.\n{queue.Log}");
    }

    private async Task DelayAsync()
    {
        await AddAsync(DelayedJobs);
        await MaintainUntilAsync(() => _monitor.ScheduledCount() == 0, "the delayed jobs are enqueued");
        Assert.Equal(queue.Acknowledged.Count, _monitor.EnqueuedCount(QueueName));
    }

    private async Task StallAsync()
    {
        using var connection = queue.Storage.GetConnection();
        // Disposing of a fetched job would return it to the queue.
        for (var job = 0; job < Scaled(600); job++) _ = connection.FetchNextJob([QueueName], CancellationToken.None);
        Assert.Equal(Scaled(600), _monitor.FetchedCount(QueueName));

        await MaintainUntilAsync(() => _monitor.FetchedCount(QueueName) == 0, "the stalled jobs are enqueued again");
        Assert.Equal(queue.Acknowledged.Count, _monitor.EnqueuedCount(QueueName));
    }

    private async Task ProcessAsync(Func<Task> killNode)
    {
        string[] jobs = [.. FirstJobs, .. DelayedJobs];
        queue.StartServer(port, QueueName, ServerOptions());
        await Eventually.HoldsAsync(Limit, () => queue.Completed.Count >= jobs.Length / 2, "half of the jobs have run");
        await killNode();
        await Eventually.HoldsAsync(Limit, () => !jobs.Except(queue.Completed).Any(), "the delayed, stalled and retried jobs have run");
        await queue.StopServersAsync();
    }

    private async Task ExpireAsync()
    {
        var succeeded = _monitor.SucceededJobs(0, PageJobs);
        Assert.NotEmpty(succeeded);
        ExpireNow(succeeded.Select(job => job.Key));
        await MaintainUntilAsync(
            () => _monitor.SucceededListCount() == 0 && _monitor.FetchedCount(QueueName) == 0, "no expired or fetched job is listed");
    }

    private void ListJobs()
    {
        var missing = queue.Acknowledged.Except(queue.Completed).ToHashSet();
        var count = _monitor.EnqueuedCount(QueueName);
        for (var first = 0; first < count; first += PageJobs)
        {
            foreach (var (id, entry) in _monitor.EnqueuedJobs(QueueName, first, PageJobs))
            {
                _listedIds.Add(id);
                // A stopping server can requeue a job that has succeeded, and that job has expired by now.
                if (entry is not null) missing.Remove((string)entry.Job.Args[0]);
            }
        }

        Assert.Empty(missing);
    }

    /// <summary>Hangfire deletes jobs only one at a time, so most of the backlog is removed through its storage API.</summary>
    private void Empty()
    {
        var client = new BackgroundJobClient(queue.Storage);
        foreach (var id in _listedIds.Take(Scaled(600))) Assert.True(client.Delete(id));
        foreach (var page in _listedIds.Chunk(PageJobs)) ExpireNow(page);

        using var connection = queue.Storage.GetConnection();
        using var transaction = connection.CreateWriteTransaction();
        transaction.TrimList($"queue:{QueueName}", _listedIds.Count, -1);
        transaction.Commit();

        Assert.Equal(0, _monitor.EnqueuedCount(QueueName));
        Assert.All(_listedIds.Chunk(100), ids => Assert.Null(connection.GetJobData(ids[^1])));
    }

    private void ExpireNow(IEnumerable<string> ids)
    {
        using var connection = queue.Storage.GetConnection();
        using var transaction = connection.CreateWriteTransaction();
        foreach (var id in ids) transaction.ExpireJob(id, TimeSpan.Zero);
        transaction.Commit();
    }

    /// <summary>Runs a server that takes no jobs, and considers every fetched job stalled.</summary>
    private async Task MaintainUntilAsync(Func<bool> condition, string description)
    {
        var options = ServerOptions();
        options.InvisibilityTimeout = TimeSpan.FromTicks(1);
        queue.StartServer(port, "unused", options);
        await Eventually.HoldsAsync(Limit, condition, description);
        await queue.StopServersAsync();
    }
}
