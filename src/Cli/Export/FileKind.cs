using System.Runtime.InteropServices;

namespace AkkaKv.Cli;

/// <summary>Distinguishes files from pipes, sockets and devices. .NET must open a path for that, which blocks on a named pipe.</summary>
internal static partial class FileKind
{
    private const int CurrentDirectory = -100;
    private const uint TypeMask = 1;
    private const ushort TypeBits = 0xF000;
    private const ushort RegularFile = 0x8000;
    private const ushort Folder = 0x4000;

    /// <summary>
    /// True if the path, after following links, is neither a regular file nor a directory. Outside Linux, true for device paths.
    /// </summary>
    public static bool IsSpecial(string path)
    {
        if (!OperatingSystem.IsLinux())
            return Path.GetFullPath(path).StartsWith(OperatingSystem.IsWindows() ? @"\\.\" : "/dev/", StringComparison.Ordinal);
        return FileStatus(CurrentDirectory, path, 0, TypeMask, out var status) == 0
            && (status.Mode & TypeBits) is not (RegularFile or Folder);
    }

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int FileStatus(int directory, string path, int flags, uint mask, out Status status);

    /// <summary>The part of <c>struct statx</c> that is needed here.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private struct Status
    {
        [FieldOffset(28)]
        public ushort Mode;
    }
}
