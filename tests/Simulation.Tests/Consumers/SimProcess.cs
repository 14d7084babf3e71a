namespace AkkaKv.Simulation.Tests;

/// <summary>An application's process, which can pause and crash. Its continuations and timers are events of the simulation.</summary>
internal sealed class SimProcess(EventQueue events) : SynchronizationContext
{
    private readonly int _thread = Environment.CurrentManagedThreadId;
    private long _pausedUntil;
    private volatile bool _hasUsedOtherThread;

    public bool IsAlive { get; private set; } = true;

    public TimeProvider Time => field ??= new Clock(this, new NodeClock(events));

    public void Crash() => IsAlive = false;

    public void Pause(long microseconds) => _pausedUntil = events.Now + microseconds;

    public override void Post(SendOrPostCallback d, object? state)
    {
        if (Environment.CurrentManagedThreadId == _thread) After(0, () => d(state));
        else _hasUsedOtherThread = true;
    }

    /// <summary>Runs an action in the process, unless it crashes first.</summary>
    public void After(long microseconds, Action action) => events.After(microseconds, () =>
    {
        if (_hasUsedOtherThread) throw new SimulationFault("The process has used the thread pool, so its run is not reproducible.");
        if (!IsAlive) return;
        if (events.Now < _pausedUntil) After(_pausedUntil - events.Now, action);
        else Enter(action);
    });

    /// <summary>Completes after the given simulated time.</summary>
    public async Task PassAsync(TimeSpan time, CancellationToken cancellationToken = default)
    {
        var passed = new TaskCompletionSource();
        using var cancellation = cancellationToken.Register(() => passed.TrySetCanceled(cancellationToken));
        After((long)time.TotalMicroseconds, () => passed.TrySetResult());
        await passed.Task;
    }

    private void Enter(Action action)
    {
        SetSynchronizationContext(this);
        try
        {
            action();
        }
        finally
        {
            SetSynchronizationContext(null);
        }
    }

    private sealed class Clock(SimProcess process, NodeClock clock) : TimeProvider
    {
        public override long TimestampFrequency => clock.TimestampFrequency;

        public override long GetTimestamp() => clock.GetTimestamp();

        public override DateTimeOffset GetUtcNow() => clock.GetUtcNow();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = new Timer(process, () => callback(state));
            timer.Change(dueTime, period);
            return timer;
        }
    }

    private sealed class Timer(SimProcess process, Action callback) : ITimer
    {
        private int _version;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            var version = ++_version;
            if (dueTime == Timeout.InfiniteTimeSpan) return true;
            process.After((long)dueTime.TotalMicroseconds, () =>
            {
                if (version != _version) return;
                Change(period, period);
                callback();
            });
            return true;
        }

        public void Dispose() => _version++;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
