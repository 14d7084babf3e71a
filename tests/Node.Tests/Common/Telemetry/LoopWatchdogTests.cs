using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class LoopWatchdogTests
{
    [Fact]
    public async Task Only_an_iteration_that_outlasts_the_limit_and_the_second_look_should_count_as_stuck()
    {
        using var loop = new EventLoop("blocked");
        var (blocked, resumed) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), new TaskCompletionSource());
        loop.Post(Block, this);
        await Eventually.CompletesAsync(blocked.Task, "the loop blocks");

        Assert.Null(await FindAsync(TimeSpan.FromDays(1), () => Task.CompletedTask));
        Assert.Contains("blocked has been stuck", await FindAsync(TimeSpan.MinValue, () => Task.CompletedTask), StringComparison.Ordinal);
        Assert.Null(await FindAsync(TimeSpan.MinValue, ResumeAsync));

        void Block(object _)
        {
            blocked.SetResult();
            resumed.Task.Wait();
        }

        Task ResumeAsync()
        {
            resumed.SetResult();
            return Eventually.HoldsAsync(() => loop.WorkingSince == 0, "the iteration ends");
        }

        ValueTask<string?> FindAsync(TimeSpan limit, Func<Task> betweenLooks)
        {
            var watchdog = new LoopWatchdog { Limit = limit, WaitAsync = betweenLooks };
            watchdog.Watch(() => [loop]);
            return watchdog.FindStuckAsync();
        }
    }
}
