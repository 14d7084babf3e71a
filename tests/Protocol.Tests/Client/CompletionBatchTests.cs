namespace AkkaKv.Protocol.Tests;

public class CompletionBatchTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    [Fact]
    public void Submissions_should_keep_their_order_and_share_one_wake_up()
    {
        var wakeUps = 0;
        var queue = new SubmissionQueue(() => wakeUps++);
        List<PendingRequest> added = [NewRequest(), NewRequest(), NewRequest()], taken = [];
        added.ForEach(queue.Add);
        queue.TakeAll(taken, static (request, list) => list.Add(request));
        Assert.Equal(added, taken);
        Assert.Equal(1, wakeUps);

        queue.Hold();
        queue.Add(NewRequest());
        Assert.Equal(1, wakeUps);
        queue.Release();
        Assert.Equal(2, wakeUps);
    }

    [Fact]
    public async Task Spreading_should_free_the_requests_and_submissions_behind_a_blocked_continuation()
    {
        var woken = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var blocked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var unblock = new ManualResetEventSlim();
        var queue = new SubmissionQueue(woken.SetResult);
        var (first, second) = (NewRequest(), NewRequest());
        var continuation = first.Task.ContinueWith(
            _ =>
            {
                queue.Add(NewRequest());
                blocked.SetResult();
                unblock.Wait(Limit);
            },
            CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        var batch = new CompletionBatch([new(first, new NotFound(default)), new(second, new NotFound(default))], queue);
        batch.Start();
        await blocked.Task.WaitAsync(Limit);
        Assert.False(woken.Task.IsCompleted);

        batch.Spread();
        await Task.WhenAll(woken.Task, second.Task).WaitAsync(Limit);
        Assert.False(continuation.IsCompleted);
        unblock.Set();
        await continuation;
    }

    private static PendingRequest NewRequest() => new(MessageKind.Get, [], default, 0);
}
