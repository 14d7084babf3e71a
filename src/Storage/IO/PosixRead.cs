using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace AkkaKv.Storage;

/// <summary>Reads from the Linux page cache without waiting for the disk: <c>preadv2</c> with <c>RWF_NOWAIT</c> (Linux 4.14).</summary>
internal static unsafe partial class PosixRead
{
    /// <summary>The result if the OS, the file system or a seccomp filter does not allow the call. Retrying is pointless.</summary>
    public const int Unsupported = -1;

    private const int NoWait = 8;
    private const int NotPermitted = 1;
    private const int InvalidArgument = 22;
    private const int NotImplemented = 38;
    private const int NotSupported = 95;

    private static bool _isAvailable = OperatingSystem.IsLinux() && Environment.Is64BitProcess;

    /// <summary>
    /// Returns the number of bytes read, or <see cref="Unsupported"/>. The count stops at the first page that is not cached. It is 0 after
    /// any other error, which a blocking read then reports.
    /// </summary>
    public static int FromPageCache(SafeFileHandle file, long offset, Span<byte> buffer)
    {
        if (!_isAvailable)
            return Unsupported;

        try
        {
            fixed (byte* start = buffer)
            {
                var vector = new Vector(start, (nuint)buffer.Length);
                var read = ReadVectors(file, &vector, 1, offset, NoWait);
                return read >= 0 ? (int)read : ResultOf(Marshal.GetLastPInvokeError());
            }
        }
        catch (EntryPointNotFoundException)
        {
            // The function requires glibc 2.26 or musl 1.2.5.
            _isAvailable = false;
            return Unsupported;
        }
    }

    internal static int ResultOf(int error) => error is NotPermitted or InvalidArgument or NotImplemented or NotSupported ? Unsupported : 0;

    [LibraryImport("libc", EntryPoint = "preadv2", SetLastError = true)]
    private static partial nint ReadVectors(SafeFileHandle file, Vector* vectors, int count, long offset, int flags);

    /// <summary><c>struct iovec</c>.</summary>
    private readonly struct Vector(byte* start, nuint length)
    {
        public readonly byte* Start = start;
        public readonly nuint Length = length;
    }
}
