using System.Runtime.InteropServices;

namespace AkkaKv.Benchmarks;

/// <summary>
/// Blocks the thread until a given time, with about 50 microseconds of precision. The runtime's timers offer only milliseconds. Linux only.
/// </summary>
internal static partial class MonotonicClock
{
    private const int Monotonic = 1;
    private const int AbsoluteTime = 1;
    private const long NanosecondsPerSecond = 1_000_000_000;

    /// <summary>Nanoseconds since some point in the past.</summary>
    public static long Now
    {
        get
        {
            _ = GetTime(Monotonic, out var time);
            return time.Seconds * NanosecondsPerSecond + time.Nanoseconds;
        }
    }

    /// <summary>Returns immediately if the time has passed.</summary>
    public static void WaitUntil(long nanoseconds)
    {
        var until = new Timespec { Seconds = (nint)(nanoseconds / NanosecondsPerSecond), Nanoseconds = (nint)(nanoseconds % NanosecondsPerSecond) };
        // A nonzero result means that a signal interrupted the sleep, so retry with the same deadline.
        while (Sleep(Monotonic, AbsoluteTime, in until, 0) != 0)
        {
        }
    }

    /// <summary>Waits without blocking a thread, with a precision of a few milliseconds.</summary>
    public static async Task WaitUntilAsync(long nanoseconds, CancellationToken stop)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        while (Now < nanoseconds)
            await timer.WaitForNextTickAsync(stop);
    }

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int GetTime(int clock, out Timespec time);

    [LibraryImport("libc", EntryPoint = "clock_nanosleep")]
    private static partial int Sleep(int clock, int flags, in Timespec until, nint remaining);

    [StructLayout(LayoutKind.Sequential)]
    private struct Timespec
    {
        public nint Seconds;
        public nint Nanoseconds;
    }
}
