using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace AkkaKv.Storage;

/// <summary>Reads that control the use of the Linux page cache, with <c>preadv2</c>.</summary>
/// <remarks>Each returns the bytes read, <see cref="Unsupported"/>, or 0 after another error, which a plain read then reports.</remarks>
internal static unsafe partial class PosixRead
{
    /// <summary>The result if the OS, the file system or a seccomp filter does not allow the call. Retrying is pointless.</summary>
    public const int Unsupported = -1;

    private const int NoWait = 8;
    private const int DoNotCache = 0x80;
    private const int NotPermitted = 1;
    private const int InvalidArgument = 22;
    private const int NotImplemented = 38;
    private const int NotSupported = 95;

    private static bool _isAvailable = OperatingSystem.IsLinux() && Environment.Is64BitProcess;

    /// <summary>Stops at the first page that is not cached: <c>RWF_NOWAIT</c> (Linux 4.14).</summary>
    public static int FromPageCache(SafeFileHandle file, long offset, Span<byte> buffer) => Read(file, offset, buffer, NoWait);

    /// <summary>
    /// Discards the pages that this read loads: <c>RWF_DONTCACHE</c> (Linux 6.14). <c>posix_fadvise</c> would also discard those that other
    /// readers are using.
    /// </summary>
    public static int WithoutCaching(SafeFileHandle file, long offset, Span<byte> buffer) => Read(file, offset, buffer, DoNotCache);

    private static int Read(SafeFileHandle file, long offset, Span<byte> buffer, int flags)
    {
        if (!_isAvailable)
            return Unsupported;

        try
        {
            fixed (byte* start = buffer)
            {
                var vector = new Vector(start, (nuint)buffer.Length);
                var read = ReadVectors(file, &vector, 1, offset, flags);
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
