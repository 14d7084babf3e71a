using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>The real <see cref="RequestMonitor"/> of one process, and another tenant that fills the node from time to time.</summary>
internal sealed class SimListener
{
    /// <summary>The slow log is off, because it runs on the thread pool.</summary>
    private static readonly TelemetrySettings Telemetry =
        new() { HasPrometheus = false, OtlpEndpoint = null, OtlpInterval = default, LogsJson = false, SlowRequest = TimeSpan.FromDays(1) };

    private readonly SimNode _node;
    private readonly Admission _admission;
    private readonly FairShare _otherTenant = new();

    public SimListener(SimNode node, Admission admission)
    {
        _node = node;
        _admission = admission;
        Gate = new MessageGate(new RequestMonitor(node.Name, Telemetry, NodeMeters.Unobserved, () => null, admission, new Clock(node)));
        ScheduleOverload();
    }

    public MessageGate Gate { get; }

    private Chance Chance => _node.Simulation.Chance;

    private int OverloadEveryMilliseconds => _node.Simulation.Faults.OverloadEveryMilliseconds;

    private void ScheduleOverload()
    {
        if (OverloadEveryMilliseconds > 0) _node.Later(Chance.Between(0, 2_000 * OverloadEveryMilliseconds), Overload);
    }

    /// <summary>A few overloads last for more than half of a client's timeout, so that waiting requests are rejected.</summary>
    private void Overload()
    {
        if (OverloadEveryMilliseconds == 0) return;
        var permit = default(AdmissionPermit);
        while (permit.Requests < _admission.Limit) _admission.TryEnter(ref permit, isExempt: true);
        Gate.Monitor.Fairness.MayEnter(_otherTenant, _node.Time.GetTimestamp());
        _node.Later(1_000 * Chance.Between(5, Chance.Of(0.15) ? 1_200 : 100), () =>
        {
            _admission.Release(permit);
            ScheduleOverload();
        });
    }

    /// <summary>The node's clock, with timers that fire once, in virtual time.</summary>
    private sealed class Clock(SimNode node) : TimeProvider
    {
        public override long TimestampFrequency => node.Time.TimestampFrequency;

        public override long GetTimestamp() => node.Time.GetTimestamp();

        public override DateTimeOffset GetUtcNow() => node.Time.GetUtcNow();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = new Timer(node, () => callback(state));
            timer.Change(dueTime, period);
            return timer;
        }
    }

    private sealed class Timer(SimNode node, Action callback) : ITimer
    {
        private int _changes;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            Invariant.Assert(period == Timeout.InfiniteTimeSpan);
            var change = ++_changes;
            if (dueTime == Timeout.InfiniteTimeSpan) return true;
            node.Later((long)dueTime.TotalMicroseconds, () =>
            {
                if (change == _changes) callback();
            });
            return true;
        }

        public void Dispose() => _changes++;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
