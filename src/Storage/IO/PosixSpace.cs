using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace AkkaKv.Storage;

/// <summary>Linux calls that the runtime does not expose: preallocating a file and counting its hard links.</summary>
internal static partial class PosixSpace
{
    private const int CurrentDirectory = -100;
    private const int EmptyPath = 0x1000;
    private const uint LinksMask = 4;

    /// <summary>
    /// Extends the file to at least the given size and allocates its blocks. Returns false if the file system is full or does not support
    /// this; some blocks may have been allocated anyway.
    /// </summary>
    public static bool TryAllocate(SafeFileHandle file, long bytes) =>
        OperatingSystem.IsLinux() && FileAllocate(file, mode: 0, offset: 0, bytes) == 0;

    /// <summary>The file's hard link count, or null if it cannot be determined.</summary>
    public static uint? CountNames(string path) => CountNames(CurrentDirectory, path, flags: 0);

    /// <summary>The hard link count of a file that the caller keeps open, or null if it cannot be determined.</summary>
    public static uint? CountNames(SafeFileHandle file) => CountNames((int)file.DangerousGetHandle(), "", EmptyPath);

    private static uint? CountNames(int descriptor, string path, int flags)
    {
        try
        {
            return OperatingSystem.IsLinux()
                && FileStatus(descriptor, path, flags, LinksMask, out var status) == 0
                && (status.Mask & LinksMask) != 0
                ? status.Links
                : null;
        }
        catch (EntryPointNotFoundException)
        {
            // C libraries from before 2018 have no statx.
            return null;
        }
    }

    [LibraryImport("libc", EntryPoint = "fallocate", SetLastError = true)]
    private static partial int FileAllocate(SafeFileHandle file, int mode, long offset, long length);

    [LibraryImport("libc", EntryPoint = "statx", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int FileStatus(int directory, string path, int flags, uint mask, out Status status);

    /// <summary>The fields of <c>struct statx</c> that are used here.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private struct Status
    {
        [FieldOffset(0)]
        public uint Mask;

        [FieldOffset(16)]
        public uint Links;
    }
}
