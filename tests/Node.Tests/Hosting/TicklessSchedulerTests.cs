using Akka.Actor;
using Akka.Configuration;
using Akka.Event;

namespace AkkaKv.Node.Tests;

public sealed class TicklessSchedulerTests : IDisposable
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(1);

    private readonly TicklessScheduler _scheduler = new(
        ConfigurationFactory.ParseString("akka.scheduler { tick-duration = 1ms, shutdown-timeout = 60s }"), NoLogger.Instance);

    private IAdvancedScheduler Scheduler => _scheduler;

    public void Dispose() => _scheduler.Dispose();

    [Fact]
    public async Task An_earlier_timer_should_wake_the_thread()
    {
        Scheduler.ScheduleOnce(TimeSpan.FromDays(100), () => { });
        for (var timer = 0; timer < 20; timer++) await PassAsync(Tick);
    }

    [Fact]
    public async Task A_repeating_action_that_throws_should_end_without_affecting_other_timers()
    {
        var runs = 0;
        Scheduler.ScheduleRepeatedly(TimeSpan.Zero, Tick, () => throw new InvalidOperationException($"run {++runs}"));
        await PassAsync(10 * Tick);
        _scheduler.Dispose();
        Assert.Equal(1, runs);
    }

    [Fact]
    public void Stopping_should_run_the_remaining_timers_once_and_reject_new_ones()
    {
        var runs = new List<string>();
        Scheduler.ScheduleOnce(TimeSpan.FromDays(1), () => runs.Add("single"));
        Scheduler.ScheduleRepeatedly(TimeSpan.FromDays(2), Tick, () => runs.Add("repeating"));
        using var canceled = new Cancelable((IScheduler)_scheduler);
        Scheduler.ScheduleOnce(TimeSpan.FromDays(3), () => runs.Add("canceled"), canceled);
        canceled.Cancel();
        _scheduler.Dispose();
        Assert.Equal(["single", "repeating"], runs);
        Assert.Throws<SchedulerException>(() => Scheduler.ScheduleOnce(Tick, () => { }));
    }

    private Task PassAsync(TimeSpan delay)
    {
        var passed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Scheduler.ScheduleOnce(delay, passed.SetResult);
        return passed.Task.WaitAsync(Eventually.Limit);
    }
}
