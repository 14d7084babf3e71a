using System.Runtime.InteropServices;
using AkkaKv.Storage;

namespace AkkaKv.Cli;

/// <summary>The reader closed the output pipe, as <c>head</c> does. The command exits silently.</summary>
internal sealed class OutputClosedException : Exception;

/// <summary>
/// Redirected standard output that detects a closed pipe. .NET ignores SIGPIPE and discards further output, so <c>akkakv export | head</c>
/// would otherwise read the whole cluster.
/// </summary>
internal sealed partial class PipedOutput(Stream output) : OutputStream
{
    private const int StandardOutput = 1;
    private const int Forever = -1;

    /// <summary>POLLHUP.</summary>
    private const short Hangup = 0x10;

    /// <summary>POLLERR and POLLHUP: the other end is closed.</summary>
    private const short Closed = 0x08 | Hangup;

    /// <summary>True if the command should continue after the pipe closes. A node must not stop when its log reader exits.</summary>
    public bool IsOptional { get; set; }

    /// <summary>Completes when the reader closes the pipe.</summary>
    public static Task WhenClosedAsync()
    {
        var closed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        // Use a background thread, because the wait may last until the process exits.
        new Thread(() =>
        {
            if (OperatingSystem.IsWindows() ? WindowsOutput.WaitUntilClosed() : IsClosed(Forever)) closed.SetResult();
        })
        { IsBackground = true }.Start();
        return closed.Task;
    }

    /// <summary>Call before a dump of the data. It protects a file that the shell has just created or emptied for the output.</summary>
    public static void MakeNewFilePrivate()
    {
        if (OperatingSystem.IsWindows()) return;
        using var file = Console.OpenStandardOutputHandle();
        try
        {
            if (file.Type == FileHandleType.RegularFile && RandomAccess.GetLength(file) == 0)
                File.SetUnixFileMode(file, OwnerOnly.FilePermissions);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or NotSupportedException)
        {
            // The file belongs to another user, as under sudo, or its file system has no permissions.
        }
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        if (OperatingSystem.IsWindows())
        {
            if (!WindowsOutput.TryWrite(buffer) && !IsOptional) throw new OutputClosedException();
            return;
        }

        if (!IsOptional && IsClosed(timeoutMilliseconds: 0)) throw new OutputClosedException();
        output.Write(buffer);
    }

    public override void Flush() => output.Flush();

    /// <summary>Linux always reports errors and hangups. macOS ignores a descriptor for which no event is requested.</summary>
    private static bool IsClosed(int timeoutMilliseconds)
    {
        var descriptor = new PollDescriptor { Descriptor = StandardOutput, Events = Hangup };
        return Poll(ref descriptor, 1, timeoutMilliseconds) > 0 && (descriptor.Returned & Closed) != 0;
    }

    [LibraryImport("libc", EntryPoint = "poll", SetLastError = true)]
    private static partial int Poll(ref PollDescriptor descriptors, nuint count, int timeoutMilliseconds);

    [StructLayout(LayoutKind.Sequential)]
    private struct PollDescriptor
    {
        public int Descriptor;
        public short Events;
        public short Returned;
    }
}
