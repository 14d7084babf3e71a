using System.Diagnostics;
using System.Runtime.InteropServices;

namespace AkkaKv.Benchmarks;

/// <summary>
/// A fixed schedule for one thread's operations. A late thread starts immediately and measures latency from the scheduled time, which
/// avoids coordinated omission (Tene, "How not to measure latency"). Sleeps with a precision of tens of microseconds, unlike timers. Linux
/// only.
/// </summary>
internal sealed class Pace(TimeSpan interval, TimeSpan offset)
{
    private static readonly TimeSpan LongestSleep = TimeSpan.FromMilliseconds(100);

    private readonly long _started = Stopwatch.GetTimestamp();
    private long _operations;

    /// <summary>How long ago the operation that <see cref="WaitForNext"/> returned for should have begun.</summary>
    public TimeSpan SinceScheduled => Stopwatch.GetElapsedTime(_started) - Scheduled;

    private TimeSpan Scheduled => offset + interval * (_operations - 1);

    /// <summary>Waits for the next scheduled time. Returns false when the run is over.</summary>
    public bool WaitForNext(CancellationToken stop)
    {
        _operations++;
        while (!stop.IsCancellationRequested)
        {
            var ahead = -SinceScheduled;
            if (ahead <= TimeSpan.Zero)
                return true;

            _ = NanoSleep(new TimeSpec(0, (nint)(ahead < LongestSleep ? ahead : LongestSleep).TotalNanoseconds), 0);
        }

        return false;
    }

    [DllImport("libc", EntryPoint = "nanosleep")]
    private static extern int NanoSleep(in TimeSpec time, nint remaining);

    private readonly record struct TimeSpec(nint Seconds, nint Nanoseconds);
}
