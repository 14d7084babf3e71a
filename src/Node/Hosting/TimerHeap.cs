using Akka.Actor;

namespace AkkaKv.Node;

/// <summary>An action that runs once, or repeatedly if its interval is not zero.</summary>
internal sealed class ScheduledAction(Action action, TimeSpan interval, ICancelable? cancelable)
{
    private volatile bool _hasFailed;

    public Action Action => action;

    public TimeSpan Interval => interval;

    public bool IsCanceled => _hasFailed || cancelable is { IsCancellationRequested: true };

    /// <summary>Prevents further runs.</summary>
    public void Fail() => _hasFailed = true;
}

/// <summary>Timers in the order in which they are due. Their times are rounded up, so that they share wake-ups. Not thread-safe.</summary>
/// <remarks>
/// <para>Every timer is due at a multiple of the tick. If its interval is a multiple of <see cref="Alignment"/>, as those of all heartbeats
/// are by default, its second run is delayed to a multiple of that too. An idle node then runs all such timers together.</para>
/// <para>A repeating timer does not make up for the runs that it missed while the process was paused.</para>
/// <para>Canceled timers are removed when they reach the front, and whenever the heap has doubled in size.</para>
/// </remarks>
/// <param name="tick">The resolution.</param>
internal sealed class TimerHeap(TimeSpan tick)
{
    private const int MinimumSweepCount = 256;

    private static readonly TimeSpan Alignment = TimeSpan.FromMilliseconds(250);

    /// <summary>Longer delays are shortened to this, so that adding them to the time cannot overflow.</summary>
    private static readonly TimeSpan MaximumDelay = TimeSpan.MaxValue / 4;

    /// <summary>The sequence number runs timers that are due together in the order in which they were added.</summary>
    private PriorityQueue<ScheduledAction, (long DueTicks, long Sequence)> _heap = new();
    private long _sequence;
    private int _sweepCount = MinimumSweepCount;

    /// <summary>The number of timers, including canceled ones that have not been removed yet.</summary>
    public int Count => _heap.Count;

    /// <summary>When the first timer is due; <see cref="TimeSpan.MaxValue"/> if there is none.</summary>
    public TimeSpan NextDue => _heap.TryPeek(out _, out var first) ? new TimeSpan(first.DueTicks) : TimeSpan.MaxValue;

    /// <summary>Adds a timer, and returns when it is first due.</summary>
    public TimeSpan Add(ScheduledAction timer, TimeSpan delay, TimeSpan now)
    {
        if (_heap.Count >= _sweepCount)
        {
            _heap = new(_heap.UnorderedItems.Where(item => !item.Element.IsCanceled));
            _sweepCount = Math.Max(MinimumSweepCount, 2 * _heap.Count);
        }

        return Enqueue(timer, now, delay, tick);
    }

    /// <summary>Returns the first timer that is due, and schedules its next run if it repeats; null if none is due.</summary>
    public ScheduledAction? TakeDue(TimeSpan now)
    {
        while (_heap.TryPeek(out var timer, out _) && timer.IsCanceled) _heap.Dequeue();
        var due = NextDue;
        if (due > now) return null;
        var first = _heap.Dequeue();
        if (first.Interval > TimeSpan.Zero)
        {
            var isAligned = first.Interval.Ticks % Alignment.Ticks == 0 && Alignment.Ticks % tick.Ticks == 0;
            Enqueue(first, now - due < first.Interval ? due : now, first.Interval, isAligned ? Alignment : tick);
        }

        return first;
    }

    /// <summary>Removes and returns the first timer, even if it is not due; null if there is none.</summary>
    public ScheduledAction? TakeAny()
    {
        while (_heap.TryDequeue(out var timer, out _))
        {
            if (!timer.IsCanceled) return timer;
        }

        return null;
    }

    private TimeSpan Enqueue(ScheduledAction timer, TimeSpan start, TimeSpan delay, TimeSpan step)
    {
        var earliest = start.Ticks + Math.Min(delay.Ticks, MaximumDelay.Ticks);
        var due = (earliest + step.Ticks - 1) / step.Ticks * step.Ticks;
        _heap.Enqueue(timer, (due, _sequence++));
        return new TimeSpan(due);
    }
}
