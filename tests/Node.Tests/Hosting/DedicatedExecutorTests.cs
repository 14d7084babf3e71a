using Akka.Dispatch;

namespace AkkaKv.Node.Tests;

public class DedicatedExecutorTests
{
    [Fact]
    public void Work_should_run_while_another_thread_is_blocked()
    {
        var executor = new DedicatedExecutor("test", 2, _ => { });
        using var barrier = new Barrier(3);
        for (var round = 0; round < 50; round++)
        {
            for (var work = 0; work < 2; work++) executor.Execute(new ActionRunnable(() => barrier.SignalAndWait(Eventually.Limit)));
            Assert.True(barrier.SignalAndWait(Eventually.Limit), $"Both threads should have been woken in round {round}.");
        }

        executor.Shutdown();
    }

    [Fact]
    public async Task Shutdown_should_finish_queued_work_even_after_a_failure_and_end_the_thread()
    {
        var failures = new List<string>();
        var executor = new DedicatedExecutor("test", 1, e => failures.Add(e.Message));
        var ran = new TaskCompletionSource<Thread>(TaskCreationOptions.RunContinuationsAsynchronously);
        executor.Execute(new ActionRunnable(() => throw new InvalidOperationException("planted")));
        executor.Execute(new ActionRunnable(() => ran.SetResult(Thread.CurrentThread)));
        executor.Shutdown();

        Assert.Throws<RejectedExecutionException>(() => executor.Execute(new ActionRunnable(() => { })));
        Assert.True((await ran.Task.WaitAsync(Eventually.Limit)).Join(Eventually.Limit));
        Assert.Equal(["planted"], failures);
    }
}
