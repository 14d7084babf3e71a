using System.Collections.Concurrent;

namespace AkkaKv.Node.Tests;

public sealed class LogQueueTests
{
    private readonly ConcurrentQueue<string> _written = new();
    private int _dropped;

    [Fact]
    public async Task Stalled_log_should_drop_lines_and_report_them_at_the_gap()
    {
        var queue = Create(TimeSpan.Zero);
        var (stalled, resumed) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), new TaskCompletionSource());
        queue.Post(() =>
        {
            stalled.SetResult();
            resumed.Task.Wait();
        });
        await Eventually.CompletesAsync(stalled.Task, "the log stalls");

        foreach (var line in Enumerable.Range(0, 7)) queue.Post(() => _written.Enqueue($"{line}"));
        Assert.False(queue.Flush());
        Assert.Equal(3, _dropped);

        resumed.SetResult();
        await Eventually.HoldsAsync(queue.Flush, "the queue drains");
        queue.Post(() => _written.Enqueue("later"));
        await Eventually.HoldsAsync(queue.Flush, "the queue drains again");
        Assert.Equal(["0", "1", "2", "3", "3 dropped", "later"], _written);
    }

    [Fact]
    public void Failed_write_should_count_as_dropped_and_not_stop_the_others()
    {
        var queue = Create(Eventually.Limit);
        var scope = new AsyncLocal<string> { Value = "in the caller's scope" };
        queue.Post(() => throw new IOException("The disk is full."));
        queue.Post(() => _written.Enqueue(scope.Value));

        Assert.True(queue.Flush());
        Assert.Equal((1, "in the caller's scope"), (_dropped, Assert.Single(_written)));
    }

    private LogQueue Create(TimeSpan flushLimit) => new(limit: 4)
    {
        FlushLimit = flushLimit,
        OnDropped = () => Interlocked.Increment(ref _dropped),
        ReportDropped = count => _written.Enqueue($"{count} dropped"),
    };
}
