using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>The event loop runs work in order and never misses a wake-up.</summary>
public sealed class EventLoopTests
{
    [Fact]
    public async Task Iteration_should_run_posted_work_then_commits_then_sends()
    {
        using var loop = new EventLoop("test");
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        List<string> steps = [];
        loop.Post(
            _ =>
            {
                loop.Post(LoopStage.Send, _ => Step("send"), this);
                loop.Post(LoopStage.Commit, _ => Step("commit"), this);
                loop.Post(_ => loop.Post(_ => Step("what follows"), this), this);
                Step("first");
            },
            this);
        await Eventually.CompletesAsync(done.Task, "the turn has ended");
        Assert.Equal(["first", "what follows", "commit", "send"], steps);

        void Step(string name)
        {
            Assert.True(loop.IsHere);
            steps.Add(name);
            if (steps.Count == 4) done.SetResult();
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Delayed_work_should_run_in_deadline_order(bool hasEpoll)
    {
        using var loop = hasEpoll ? new EventLoop("test") : new EventLoop("test", new SelectPoller());
        var done = new TaskCompletionSource<IReadOnlyList<string>>(TaskCreationOptions.RunContinuationsAsynchronously);
        List<string> steps = [];
        loop.Post(
            _ =>
            {
                loop.PostAfter(30, _ => done.SetResult([.. steps, "last"]), this);
                loop.PostAfter(1, _ => steps.Add("first"), this);
                loop.PostAfter(15, _ => steps.Add("second"), this);
            },
            this);
        Assert.Equal(["first", "second", "last"], await Eventually.CompletesAsync(done.Task, "all three have come"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Loop_should_never_miss_a_wake_up(bool hasEpoll)
    {
        using var loop = hasEpoll ? new EventLoop("test") : new EventLoop("test", new SelectPoller());
        // Post sequentially, so that each item arrives as the loop is about to sleep.
        for (var i = 0; i < 20_000; i++)
        {
            var done = new TaskCompletionSource();
            loop.Post(static state => ((TaskCompletionSource)state).SetResult(), done);
            if (!done.Task.IsCompleted) await Eventually.CompletesAsync(done.Task, "the loop has woken up");
        }
    }
}
