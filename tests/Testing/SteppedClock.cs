using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Testing;

/// <summary>A fake clock for a loop that starts a timer in each iteration.</summary>
/// <remarks>A test that keeps advancing the clock while it polls can outrun such a loop on a busy machine.</remarks>
public sealed class SteppedClock : FakeTimeProvider
{
    private int _timers;

    /// <summary>Advances the clock once, and waits until the loop has started its next timer.</summary>
    public Task IterateAsync(TimeSpan interval)
    {
        var before = Volatile.Read(ref _timers);
        Advance(interval);
        return Eventually.HoldsAsync(() => Volatile.Read(ref _timers) > before, "the loop starts its next timer");
    }

    /// <inheritdoc/>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = base.CreateTimer(callback, state, dueTime, period);
        Interlocked.Increment(ref _timers);
        return timer;
    }
}
