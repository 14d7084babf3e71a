using Microsoft.Win32.SafeHandles;

namespace AkkaKv.Storage;

/// <summary>Creates files with mode 0600 and directories with mode 0700. On Windows, they inherit their parent's permissions.</summary>
internal static class OwnerOnly
{
    public const UnixFileMode FilePermissions = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private const UnixFileMode DirectoryPermissions = FilePermissions | UnixFileMode.UserExecute;

    /// <summary>An existing file keeps its permissions.</summary>
    public static FileStream Open(string path, FileStreamOptions options)
    {
        if (!OperatingSystem.IsWindows() && options.Mode is not (FileMode.Open or FileMode.Truncate))
            options.UnixCreateMode = FilePermissions;
        return new FileStream(path, options);
    }

    /// <inheritdoc cref="Open"/>
    /// <remarks>Only a stream can set the mode of a new file. An abandoned stream without a buffer leaves its handle open.</remarks>
    public static SafeFileHandle OpenHandle(string path, FileMode mode, FileAccess access, FileShare share) =>
        Open(path, new FileStreamOptions { Mode = mode, Access = access, Share = share, BufferSize = 0 }).SafeFileHandle;

    /// <summary>Also creates the missing parents. Existing directories keep their permissions.</summary>
    public static void CreateDirectory(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            Directory.CreateDirectory(path);
            return;
        }

        // The runtime applies the mode only to the last directory.
        if (Path.GetDirectoryName(Path.GetFullPath(path)) is { } parent && !Directory.Exists(parent))
            CreateDirectory(parent);
        Directory.CreateDirectory(path, DirectoryPermissions);
    }
}
