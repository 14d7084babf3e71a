using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace AkkaKv.Cli;

/// <summary>Redirected standard output on Windows, where the runtime's stream hides that a pipe has been closed.</summary>
[SupportedOSPlatform("windows")]
internal static partial class WindowsOutput
{
    /// <summary>FilePipeLocalInformation, which consists of ten numbers.</summary>
    private const int PipeInformation = 24;
    private const int PipeFields = 10;
    private const int StateField = 8;
    private const int ClosingState = 4;

    /// <summary>ERROR_BROKEN_PIPE, ERROR_NO_DATA and ERROR_PIPE_NOT_CONNECTED.</summary>
    private static readonly int[] ClosedErrors = [109, 232, 233];

    private static readonly SafeFileHandle Output = Console.OpenStandardOutputHandle();

    /// <summary>Returns false if the reader has closed the pipe.</summary>
    public static bool TryWrite(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            if (!Write(Output, bytes, bytes.Length, out var written, overlapped: 0))
            {
                var error = Marshal.GetLastPInvokeError();
                return ClosedErrors.Contains(error) ? false : throw new IOException(Marshal.GetPInvokeErrorMessage(error));
            }

            bytes = bytes[written..];
        }

        return true;
    }

    /// <summary>Polls until the reader closes the pipe, because Windows has no event for that. Returns false if there is no pipe.</summary>
    public static bool WaitUntilClosed()
    {
        Span<nint> status = stackalloc nint[2];
        Span<int> pipe = stackalloc int[PipeFields];
        while (Query(Output, status, pipe, PipeFields * sizeof(int), PipeInformation) == 0)
        {
            if (pipe[StateField] == ClosingState) return true;
            Thread.Sleep(TimeSpan.FromMilliseconds(200));
        }

        return false;
    }

    [LibraryImport("kernel32", EntryPoint = "WriteFile", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool Write(SafeFileHandle file, ReadOnlySpan<byte> bytes, int count, out int written, nint overlapped);

    [LibraryImport("ntdll", EntryPoint = "NtQueryInformationFile")]
    private static partial int Query(SafeFileHandle file, Span<nint> status, Span<int> information, int bytes, int kind);
}
