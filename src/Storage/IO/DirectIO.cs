using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace AkkaKv.Storage;

/// <summary>Linux direct I/O (<c>O_DIRECT</c>), which transfers whole blocks between the disk and the caller's memory.</summary>
internal static unsafe partial class DirectIO
{
    /// <summary>The offset, the length and the memory address of a transfer must be multiples of this.</summary>
    public const int BlockBytes = 4 << 10;

    private const int SetStatusFlags = 4;
    private const int CloseOnExec = 0x80000;
    private const int InvalidArgument = 22;

    /// <summary>The value of <c>O_DIRECT</c>, or 0 if it is not used on this platform.</summary>
    private static readonly int DirectFlag = (OperatingSystem.IsLinux(), RuntimeInformation.ProcessArchitecture) switch
    {
        (true, Architecture.X64) => 0x4000,
        (true, Architecture.Arm64) => 0x10000,
        _ => 0,
    };

    /// <summary>Switches a file to direct I/O. Returns false if the OS or the file system does not support it.</summary>
    public static bool TryEnable(SafeFileHandle file) => DirectFlag != 0 && FileControl(file, SetStatusFlags, DirectFlag) == 0;

    /// <summary>Switches a file back to the page cache, after <see cref="TryEnable"/> has succeeded.</summary>
    public static void Disable(SafeFileHandle file)
    {
        if (FileControl(file, SetStatusFlags, 0) != 0)
            throw new IOException($"Cannot end direct I/O: {Marshal.GetLastPInvokeErrorMessage()}");
    }

    /// <summary>Writes to a file that uses direct I/O. Returns false if the file system rejects the alignment.</summary>
    public static bool TryWrite(SafeFileHandle file, ReadOnlySpan<byte> blocks, long offset)
    {
        try
        {
            RandomAccess.Write(file, blocks, offset);
            return true;
        }
        catch (IOException error) when (error.HResult == InvalidArgument)
        {
            return false;
        }
    }

    /// <summary>
    /// Reads through a second descriptor, because other threads read the same file through the page cache. Returns the bytes read, or 0 if
    /// the read is not aligned or fails for any reason. A plain read then reports the error, if it is one.
    /// </summary>
    /// <param name="file">A file that the caller keeps open.</param>
    /// <param name="offset">The position in the file.</param>
    /// <param name="buffer">Receives the bytes.</param>
    public static int Read(SafeFileHandle file, long offset, Span<byte> buffer)
    {
        fixed (byte* start = buffer)
        {
            if (DirectFlag == 0 || offset % BlockBytes != 0 || buffer.Length % BlockBytes != 0 || (nuint)start % BlockBytes != 0)
                return 0;

            // Unlike the file's name, this path cannot come to mean another file.
            var path = string.Create(CultureInfo.InvariantCulture, $"/proc/self/fd/{file.DangerousGetHandle()}");
            var descriptor = Open(path, DirectFlag | CloseOnExec);
            if (descriptor < 0)
                return 0;

            using var direct = new SafeFileHandle(descriptor, ownsHandle: true);
            return (int)Math.Max(0, ReadAt(direct, start, (nuint)buffer.Length, offset));
        }
    }

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int FileControl(SafeFileHandle file, int command, nint argument);

    [LibraryImport("libc", EntryPoint = "open", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "pread")]
    private static partial nint ReadAt(SafeFileHandle file, byte* buffer, nuint length, long offset);
}
