namespace AkkaKv.Node.Tests;

public class TimerHeapTests
{
    private readonly TimerHeap _heap = new(At(50));

    [Fact]
    public void A_timer_should_run_once_at_the_first_tick_after_its_delay()
    {
        var timer = Add(delay: 120, now: 7);
        Assert.Equal(At(150), _heap.NextDue);
        Assert.Null(_heap.TakeDue(At(149)));
        Assert.Same(timer, _heap.TakeDue(At(150)));
        Assert.Null(_heap.TakeDue(At(10_000)));
        Assert.Equal(TimeSpan.MaxValue, _heap.NextDue);
    }

    [Fact]
    public void Timers_that_are_due_together_should_run_in_the_order_in_which_they_were_added()
    {
        var timers = Enumerable.Range(0, 1000).Select(_ => Add(delay: 30)).ToList();
        Assert.All(timers, timer => Assert.Same(timer, _heap.TakeDue(At(50))));
    }

    [Fact]
    public void Heartbeat_timers_should_share_wake_ups_whenever_they_were_started()
    {
        Add(delay: 0, interval: 250, now: 10);
        Add(delay: 0, interval: 250, now: 60);
        Add(delay: 0, interval: 500, now: 160);
        Assert.Equal([50, 100, 200, 500, 500, 750, 750, 750, 1000, 1000, 1250, 1250, 1250], RunUntil(1250));
    }

    [Fact]
    public void A_repeating_timer_should_keep_its_rate_if_it_runs_late()
    {
        var timer = Add(delay: 300, interval: 300);
        Assert.Same(timer, _heap.TakeDue(At(420)));
        Assert.Equal([600, 900], RunUntil(1000));
    }

    [Fact]
    public void A_repeating_timer_should_run_once_after_a_pause()
    {
        var timer = Add(delay: 250, interval: 250);
        Assert.Same(timer, _heap.TakeDue(At(60_000)));
        Assert.Null(_heap.TakeDue(At(60_000)));
        Assert.Equal(At(60_250), _heap.NextDue);
    }

    [Fact]
    public void Canceled_timers_should_not_accumulate_behind_an_earlier_one()
    {
        var live = Add(delay: 50);
        for (var timer = 0; timer < 10_000; timer++) Add(delay: 3_600_000).Fail();
        Assert.InRange(_heap.Count, 1, 256);
        Assert.Same(live, _heap.TakeDue(At(50)));
        Assert.Null(_heap.TakeDue(At(50)));
        Assert.Equal(0, _heap.Count);
    }

    [Fact]
    public void The_longest_delay_should_not_overflow()
    {
        _heap.Add(new ScheduledAction(() => { }, TimeSpan.Zero, null), TimeSpan.MaxValue, At(1000));
        Assert.Null(_heap.TakeDue(TimeSpan.FromDays(365_000)));
    }

    private static TimeSpan At(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    private ScheduledAction Add(int delay, int interval = 0, int now = 0)
    {
        var timer = new ScheduledAction(() => { }, At(interval), null);
        _heap.Add(timer, At(delay), At(now));
        return timer;
    }

    /// <summary>Runs every timer on time, and returns the times of the runs in milliseconds.</summary>
    private List<int> RunUntil(int end)
    {
        var runs = new List<int>();
        for (var now = _heap.NextDue; now <= At(end); now = _heap.NextDue)
        {
            Assert.NotNull(_heap.TakeDue(now));
            runs.Add((int)now.TotalMilliseconds);
        }

        return runs;
    }
}
