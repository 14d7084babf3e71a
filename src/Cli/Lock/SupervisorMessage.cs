using System.Diagnostics;
using System.Runtime.InteropServices;

namespace AkkaKv.Cli;

internal enum SupervisorMessageKind
{
    /// <summary>The other process has closed the pipe or died.</summary>
    Closed,

    /// <summary>To the supervisor: the lease lasts until this time, by <see cref="SupervisorMessage.Now"/>.</summary>
    LeaseExpiry,

    /// <summary>To the supervisor: the lease is lost.</summary>
    LeaseLost,

    /// <summary>To the supervisor: forward this signal.</summary>
    Signal,

    /// <summary>From the supervisor: the command runs with this process id.</summary>
    Started,

    /// <summary>From the supervisor: the command could not be started, with this system error.</summary>
    StartFailed,

    /// <summary>From the supervisor: the command exited with this code, and no process is left.</summary>
    Exited,

    /// <summary>From the supervisor: the command was terminated because the lease ended, and no process is left.</summary>
    Aborted,
}

/// <summary>A message on the pipes between <see cref="GuardedCommand"/> and <see cref="CommandSupervisor"/>.</summary>
internal readonly record struct SupervisorMessage(SupervisorMessageKind Kind, long Value = 0)
{
    /// <summary>Milliseconds on the monotonic clock that all processes of a machine share.</summary>
    public static long Now => (long)Stopwatch.GetElapsedTime(0).TotalMilliseconds;

    /// <summary>Waits for the next message.</summary>
    public static async Task<SupervisorMessage> ReadAsync(Stream pipe)
    {
        var bytes = new byte[2 * sizeof(long)];
        return await pipe.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false) < bytes.Length
            ? new SupervisorMessage(SupervisorMessageKind.Closed)
            : new SupervisorMessage((SupervisorMessageKind)BitConverter.ToInt64(bytes), BitConverter.ToInt64(bytes, sizeof(long)));
    }

    /// <summary>Sends the message. Thread-safe, because a pipe write of this size is atomic.</summary>
    public void WriteTo(Stream pipe)
    {
        try
        {
            pipe.Write(MemoryMarshal.AsBytes<long>([(long)Kind, Value]));
        }
        catch (Exception exception) when (exception is IOException or ObjectDisposedException)
        {
            // The other process is gone, which the next read reports.
        }
    }
}
