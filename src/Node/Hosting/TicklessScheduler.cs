using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;

namespace AkkaKv.Node;

/// <summary>An Akka scheduler whose dedicated thread sleeps until the next timer is due (<see cref="TimerHeap"/>).</summary>
/// <remarks>
/// Akka's own scheduler wakes the .NET timer thread and the thread pool on every tick, even if no timer is due. That is a large part of an
/// idle node's CPU time, and it delays heartbeats whenever the pool is starved.
/// </remarks>
internal sealed class TicklessScheduler : SchedulerBase, IDisposable
{
    private static readonly long StartedAt = TimeProvider.System.GetTimestamp();

    private readonly TimeSpan _shutdownTimeout;
    private readonly Thread _thread;

    /// <summary>Guards the following fields.</summary>
    private readonly object _gate = new();
    private readonly TimerHeap _timers;

    /// <summary>When the thread wakes up by itself; zero while it is awake.</summary>
    private TimeSpan _sleepsUntil;
    private bool _isStopped;

    /// <summary>Called by Akka, because <c>akka.scheduler.implementation</c> names this type.</summary>
    public TicklessScheduler(Config config, ILoggingAdapter log)
        : base(config, log)
    {
        var tick = config.GetTimeSpan("akka.scheduler.tick-duration");
        if (tick < TimeSpan.FromMilliseconds(1)) throw new ConfigurationException("akka.scheduler.tick-duration must be at least 1ms.");
        _timers = new TimerHeap(tick);
        _shutdownTimeout = config.GetTimeSpan("akka.scheduler.shutdown-timeout");
        _thread = new Thread(Run) { IsBackground = true, Name = "scheduler" };
        _thread.UnsafeStart();
    }

    /// <inheritdoc/>
    public override TimeSpan MonotonicClock => Elapsed;

    /// <inheritdoc/>
    public override TimeSpan HighResMonotonicClock => Elapsed;

    /// <inheritdoc/>
    protected override DateTimeOffset TimeNow => TimeProvider.System.GetUtcNow();

    private static TimeSpan Elapsed => TimeProvider.System.GetElapsedTime(StartedAt);

    /// <summary>Runs each remaining timer once and stops. Akka relies on this to shut down its dispatchers.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isStopped = true;
            Monitor.Pulse(_gate);
        }

        if (Thread.CurrentThread != _thread && !_thread.Join(_shutdownTimeout))
            Log.Warning("The scheduler did not stop within {0}", _shutdownTimeout);
    }

    /// <inheritdoc/>
    protected override void InternalScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Add(delay, TimeSpan.Zero, () => receiver.Tell(message, sender), cancelable);

    /// <inheritdoc/>
    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Add(initialDelay, interval, () => receiver.Tell(message, sender), cancelable);

    /// <inheritdoc/>
    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable cancelable) =>
        Add(delay, TimeSpan.Zero, action, cancelable);

    /// <inheritdoc/>
    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable cancelable) =>
        Add(delay, TimeSpan.Zero, action.Run, cancelable);

    /// <inheritdoc/>
    protected override void InternalScheduleRepeatedly(TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable cancelable) =>
        Add(initialDelay, interval, action, cancelable);

    /// <inheritdoc/>
    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable cancelable) =>
        Add(initialDelay, interval, action.Run, cancelable);

    private void Add(TimeSpan delay, TimeSpan interval, Action action, ICancelable? cancelable)
    {
        lock (_gate)
        {
            if (_isStopped) throw new SchedulerException("Cannot schedule a timer, because the actor system has terminated.");
            if (_timers.Add(new ScheduledAction(action, interval, cancelable), delay, Elapsed) >= _sleepsUntil) return;
            _sleepsUntil = TimeSpan.Zero;
            Monitor.Pulse(_gate);
        }
    }

    private void Run()
    {
        while (RunNext())
        {
            // A separate method keeps the previous timer's message from staying reachable while the thread sleeps.
        }
    }

    /// <summary>Runs a timer if one is due, and otherwise sleeps. Returns false once the scheduler has stopped and none is left.</summary>
    private bool RunNext()
    {
        ScheduledAction? timer;
        lock (_gate)
        {
            timer = _isStopped ? _timers.TakeAny() : _timers.TakeDue(Elapsed);
            if (timer is null)
            {
                if (_isStopped) return false;
                _sleepsUntil = _timers.NextDue;
                Monitor.Wait(_gate, (int)Math.Clamp(Math.Ceiling((_sleepsUntil - Elapsed).TotalMilliseconds), 0, int.MaxValue));
                _sleepsUntil = TimeSpan.Zero;
                return true;
            }
        }

        try
        {
            timer.Action();
        }
        catch (Exception e)
        {
            timer.Fail();
            // A SchedulerException only means that the action tried to start another timer during shutdown.
            if (e is not SchedulerException) Log.Error(e, "A scheduled action failed and will not run again");
        }

        return true;
    }
}
