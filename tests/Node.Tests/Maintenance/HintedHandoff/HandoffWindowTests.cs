namespace AkkaKv.Node.Tests;

public sealed class HandoffWindowTests
{
    [Fact]
    public void Window_should_grow_on_success_and_halve_on_failure()
    {
        var window = new HandoffWindow(maximumBytes: 64 * 1024, backOff: 100);
        for (var push = 0; push < 10; push++) window.Succeeded();
        Assert.Equal((1024, 64 * 1024), (window.Rows, window.Bytes));
        window.Failed(now: 1000, chance: 1);
        Assert.Equal((512, 32 * 1024, 1100L), (window.Rows, window.Bytes, window.NextAt));
        for (var push = 0; push < 20; push++) window.Failed(now: 1000, chance: 0);
        Assert.Equal((8, 4096, 1000L + 3200), (window.Rows, window.Bytes, window.NextAt));
        window.Succeeded();
        window.Failed(now: 5000, chance: 1);
        Assert.Equal(5100, window.NextAt);
    }

    [Fact]
    public void Runs_that_skip_values_should_pause_in_proportion_to_their_duration_unless_the_target_was_away()
    {
        var window = new HandoffWindow(maximumBytes: 64 * 1024, backOff: 100);
        Assert.True(Run(from: 0, until: 2_000));
        Assert.False(Run(from: 21_000, until: 21_999));
        Assert.True(Run(from: 22_000, until: 24_000));
        window.TargetIsUnreachable();
        Assert.True(Run(from: 25_000, until: 26_000));

        bool Run(long from, long until)
        {
            window.BeginRun(from);
            window.TargetWasFull(until);
            return window.SkipsValues;
        }
    }
}
