using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace AkkaKv.Storage;

/// <summary>Frees the space of a file in small pieces. A deletion does so only on Linux.</summary>
/// <remarks>
/// Freeing a whole table at once occupies the disk or the file system's journal, and every sync of a commit log waits for that. A deleted
/// file loses its name first, and shrinks only if nothing else can still read it: neither a hard link nor an open descriptor.
/// </remarks>
internal static partial class GradualDeletion
{
    public const long PieceBytes = 2 << 20;

    private const int SetSignal = 10;
    private const int SetLease = 1024;
    private const int WriteLock = 1;
    private const int Unlock = 2;

    /// <summary>SIGURG, which is ignored by default. A broken lease would otherwise send SIGIO, which ends the process.</summary>
    private const int HarmlessSignal = 23;

    /// <inheritdoc cref="IFileSystem.DeleteGradually"/>
    public static void Run(string path, Action? pause)
    {
        using var file = OperatingSystem.IsLinux() ? TryOpen(path) : null;
        DirectoryEntries.Delete(path);
        if (file is null || RandomAccess.GetLength(file) <= PieceBytes || PosixSpace.CountNames(file) != 0 || !IsOnlyDescriptor(file))
            return;

        // A crash must not bring the name back for a shortened file.
        DiskSync.Directory(Path.GetDirectoryName(Path.GetFullPath(path))!);
        Truncate(file, length: 0, pause);
    }

    /// <summary>Sets the length of a file, and frees the rest in pieces.</summary>
    public static void Truncate(SafeFileHandle file, long length, Action? pause = null)
    {
        for (var left = RandomAccess.GetLength(file) - PieceBytes; left > length; left -= PieceBytes)
        {
            RandomAccess.SetLength(file, left);
            pause?.Invoke();
        }

        RandomAccess.SetLength(file, length);
    }

    private static SafeFileHandle? TryOpen(string path)
    {
        try
        {
            return File.OpenHandle(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // Deleting a file needs neither a free descriptor nor the right to write it.
            return null;
        }
    }

    /// <summary>The kernel grants a write lease only if no process has another descriptor of the file.</summary>
    private static bool IsOnlyDescriptor(SafeFileHandle file) =>
        FileControl(file, SetSignal, HarmlessSignal) == 0
        && FileControl(file, SetLease, WriteLock) == 0
        && FileControl(file, SetLease, Unlock) == 0;

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int FileControl(SafeFileHandle file, int command, nint argument);
}
