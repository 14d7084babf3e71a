using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class TimeSharesTests
{
    private const int Duration = 60_000;

    private readonly TimeShares _shares = new() { ClientIdleShare = 0 };

    [Theory]
    [InlineData(0, 1, 2, 1.0 / 3)]
    [InlineData(0, 4, 2, 1.0 / 3)]
    [InlineData(0, 16, 300, 1.0 / 3)]
    [InlineData(0.5, 4, 10, 2.0 / 3)]
    [InlineData(1, 4, 10, 1)]
    public void Moves_should_get_the_idle_time_and_a_third_of_the_rest(double idle, int tasks, int longestSlice, double expected)
    {
        _shares.ClientIdleShare = idle;
        Assert.Equal(expected, Run(longestSlice, [.. Enumerable.Repeat(WorkClass.Move, tasks)])[WorkClass.Move], 0.03);
    }

    [Fact]
    public void Recovery_should_come_first_without_starving_other_work()
    {
        var used = Run(longestSlice: 5, Enum.GetValues<WorkClass>());
        Assert.Equal(0.5, used[WorkClass.Recovery], 0.02);
        Assert.All(used.Keys.Except([WorkClass.Recovery]), work => Assert.InRange(used[work], 0.03, 0.1));
    }

    [Theory]
    [InlineData(nameof(WorkClass.Backup), 1.0 / 16)]
    [InlineData(nameof(WorkClass.Move), 1.0 / 16)]
    [InlineData(nameof(WorkClass.Recovery), 1)]
    public void Work_should_yield_down_to_the_share_that_its_class_keeps(string name, double expected)
    {
        var work = Enum.Parse<WorkClass>(name);
        _shares.ClientIdleShare = 1;
        _shares.YieldShare = YieldLimit.Lowest;

        Assert.Equal(expected, Run(longestSlice: 5, work)[work], 0.01);
    }

    [Fact]
    public void Backup_on_a_lightly_loaded_node_should_start_with_a_small_share()
    {
        var time = new FakeTimeProvider();
        var load = new RecentLoad(time);
        var part = load.NewPart();
        for (var i = 0; i < 300; i++) part.Add(isWrite: false, time.GetTimestamp() - (time.TimestampFrequency / 1000), time.GetTimestamp());
        time.Advance(TimeSpan.FromSeconds(1));

        var scheduler = new BackgroundScheduler(load.IdleShare, time) { ClientSeconds = load.Seconds };

        Assert.Equal(YieldLimit.Initial, scheduler.ShareOf(WorkClass.Backup));
    }

    [Fact]
    public void Slice_that_hangs_should_not_hold_up_the_others()
    {
        _shares.Begin(WorkClass.Move, now: 0);
        Assert.Equal(0.3, Run(longestSlice: 5, WorkClass.Move)[WorkClass.Move], 0.02);
    }

    [Fact]
    public void Unused_time_should_not_allow_a_long_burst()
    {
        _shares.Begin(WorkClass.Move, Duration);
        _shares.End(WorkClass.Move, Duration, Duration + 100);
        Assert.Equal(200, _shares.PauseBefore(WorkClass.Move, Duration + 100), 1.0);
        _shares.ClientIdleShare = 1;
        Assert.Equal(0, _shares.PauseBefore(WorkClass.Move, Duration + 100));
    }

    [Theory]
    [InlineData(0, 0, 1)]
    [InlineData(100, 1, 0.93)]
    [InlineData(10_000, 2, 0.33)]
    [InlineData(100_000, 0, 0.33)]
    public void Scheduler_should_follow_the_client_load(int requests, int latencyMilliseconds, double share)
    {
        var time = new FakeTimeProvider();
        var load = new RecentLoad(time);
        var (part, now) = (load.NewPart(), time.GetTimestamp());
        for (var i = 0; i < requests; i++) part.Add(isWrite: i % 2 == 0, now - (latencyMilliseconds * time.TimestampFrequency / 1000), now);
        var (adaptive, unlimited) = (new BackgroundScheduler(load.IdleShare, time), new BackgroundScheduler(null, time));
        using (adaptive.Begin(WorkClass.Move))
        using (unlimited.Begin(WorkClass.Move))
            time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(share, adaptive.ShareOf(WorkClass.Move), 0.01);
        Assert.Equal(requests == 0, adaptive.PauseAsync(WorkClass.Move, default).IsCompleted);
        Assert.True(unlimited.PauseAsync(WorkClass.Move, default).IsCompleted);
    }

    /// <summary>Runs tasks that always have work. Returns the fraction of the time in which each class was running.</summary>
    private Dictionary<WorkClass, double> Run(int longestSlice, params WorkClass[] tasks)
    {
        var used = tasks.Distinct().ToDictionary(work => work, _ => 0.0);
        var (startedAt, dueAt, slices) = (new int?[tasks.Length], new double[tasks.Length], 0);
        for (var now = 0; now < Duration; now++)
        {
            foreach (var (task, work) in tasks.Index())
            {
                if (now >= dueAt[task] && startedAt[task] is { } start)
                {
                    _shares.End(work, start, now);
                    (startedAt[task], dueAt[task]) = (null, now + _shares.PauseBefore(work, now));
                }

                if (now < dueAt[task]) continue;
                _shares.Begin(work, now);
                (startedAt[task], dueAt[task]) = (now, now + 1 + (37 * slices++ % longestSlice));
            }

            foreach (var work in tasks.Where((_, task) => startedAt[task] is not null).Distinct()) used[work] += 1.0 / Duration;
        }

        return used;
    }
}
