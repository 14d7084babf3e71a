using System.Runtime.InteropServices;

namespace AkkaKv.Storage;

/// <summary>An auto-reset event for one waiting thread. On Linux, it is a futex.</summary>
/// <remarks>
/// The runtime's events and monitors wake a thread while they hold a lock that the thread needs. On a busy machine, the woken thread
/// preempts the waker and blocks again, so a handoff costs additional context switches. The log thread is woken for almost every commit.
/// </remarks>
internal sealed unsafe partial class WakeSignal
{
    private const int WaitPrivate = 128;
    private const int WakePrivate = 129;
    private const int TimedOut = 110;

    /// <summary>The number of the futex system call, or 0 if it is not used on this platform.</summary>
    private static readonly nint FutexCall = (OperatingSystem.IsLinux(), RuntimeInformation.ProcessArchitecture) switch
    {
        (true, Architecture.X64) => 202,
        (true, Architecture.Arm64) => 98,
        _ => 0,
    };

    /// <summary>One element, which is 1 while the signal is set. The kernel identifies it by its address.</summary>
    private readonly int[] _state = GC.AllocateArray<int>(1, pinned: true);

    /// <summary>Used on other platforms.</summary>
    private readonly object _monitor = new();

    public void Set()
    {
        Interlocked.Exchange(ref _state[0], 1);
        if (FutexCall != 0)
        {
            _ = Futex(FutexCall, ref _state[0], WakePrivate, 1, null);
            return;
        }

        lock (_monitor)
            Monitor.Pulse(_monitor);
    }

    /// <summary>Waits for the signal and resets it. Returns false on timeout.</summary>
    public bool Wait(TimeSpan timeout)
    {
        while (Interlocked.Exchange(ref _state[0], 0) == 0)
        {
            if (!(FutexCall != 0 ? SleepOnFutex(timeout) : SleepOnMonitor(timeout)))
                return false;
        }

        return true;
    }

    private bool SleepOnFutex(TimeSpan timeout)
    {
        var (seconds, ticks) = Math.DivRem(timeout.Ticks, TimeSpan.TicksPerSecond);
        var timespec = stackalloc long[] { seconds, ticks * TimeSpan.NanosecondsPerTick };
        return Futex(FutexCall, ref _state[0], WaitPrivate, 0, timeout == Timeout.InfiniteTimeSpan ? null : timespec) == 0
            || Marshal.GetLastPInvokeError() != TimedOut;
    }

    private bool SleepOnMonitor(TimeSpan timeout)
    {
        lock (_monitor)
            return Volatile.Read(ref _state[0]) != 0 || Monitor.Wait(_monitor, timeout);
    }

    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    private static partial nint Futex(nint call, ref int word, nint operation, nint value, long* timeout);
}
