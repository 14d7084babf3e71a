using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace AkkaKv.Storage;

/// <summary>
/// Makes files and directories durable, and throws <see cref="IOException"/> if that fails. Every sync must go through this type, because
/// on Unix the runtime's own methods ignore the result of fsync.
/// </summary>
/// <remarks>
/// Only an interrupted call is repeated. A failure is never retried, because the kernel reports it once and then marks the lost pages
/// clean.
/// </remarks>
internal static partial class DiskSync
{
    private const int OpenReadOnly = 0;

    /// <summary>F_FULLFSYNC. On macOS, fsync leaves the data in the drive's cache.</summary>
    private const int FullSync = 51;

    private const int Interrupted = 4;
    private const int InvalidArgument = 22;
    private const int InappropriateControl = 25;

    private static int NotSupported => OperatingSystem.IsLinux() ? 95 : 45;

    /// <summary>Syncs a file's content and all of its metadata.</summary>
    public static void File(SafeFileHandle file, string path)
    {
        if (OperatingSystem.IsWindows())
        {
            RandomAccess.FlushToDisk(file);
            return;
        }

        if (OperatingSystem.IsMacOS())
        {
            var error = ErrorOf(static file => Control(file, FullSync), file);
            // Network file systems support only fsync.
            if (!IsUnsupported(error))
            {
                Check(error, "F_FULLFSYNC", path);
                return;
            }
        }

        Check(ErrorOf(FileSync, file), "fsync", path);
    }

    /// <summary>Syncs a file's content, and only the metadata that is needed to read it.</summary>
    public static void FileData(SafeFileHandle file, string path)
    {
        if (OperatingSystem.IsLinux())
            Check(ErrorOf(FileDataSync, file), "fdatasync", path);
        else
            File(file, path);
    }

    /// <summary>Syncs the names in a directory.</summary>
    public static void Directory(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            WindowsFiles.FlushDirectory(path);
            return;
        }

        var descriptor = Open(path, OpenReadOnly);
        if (descriptor < 0)
            Check(Marshal.GetLastPInvokeError(), "open", path);

        using var directory = new SafeFileHandle(descriptor, ownsHandle: true);
        File(directory, path);
    }

    /// <summary>True if the <see cref="Exception.HResult"/> of a failure means that the file system does not offer the operation.</summary>
    public static bool IsUnsupported(int error) => error is InvalidArgument or InappropriateControl || error == NotSupported;

    /// <summary>Returns the call's errno, or 0 if it succeeds.</summary>
    private static int ErrorOf(Func<SafeFileHandle, int> call, SafeFileHandle file)
    {
        while (call(file) != 0)
        {
            if (Marshal.GetLastPInvokeError() is not Interrupted and var error)
                return error;
        }

        return 0;
    }

    private static void Check(int error, string call, string path)
    {
        if (error != 0)
            throw new IOException($"{call} of {path} failed: {Marshal.GetPInvokeErrorMessage(error)}", error);
    }

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int FileSync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int FileDataSync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(SafeFileHandle file, int command);
}
