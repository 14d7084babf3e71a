using System.Runtime.Versioning;

namespace AkkaKv.Storage;

/// <summary>Removes the access of the group and of other users from existing files.</summary>
[UnsupportedOSPlatform("windows")]
internal static class PermissionRepair
{
    private const UnixFileMode GroupAndOthers =
        UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.GroupExecute
        | UnixFileMode.OtherRead | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute;

    /// <inheritdoc cref="IFileSystem.MakePrivate"/>
    public static bool Run(string path, Func<string, bool> isOwned)
    {
        var directory = new DirectoryInfo(path);
        var entries = EntriesOf(directory).ToLookup(entry => isOwned(entry.Name));
        var isShared = File.GetUnixFileMode(path).HasFlag(UnixFileMode.StickyBit)
            || entries[false].Any(entry => entry is DirectoryInfo { Name: not "lost+found" });

        // This fails if the directory belongs to another user, as a Kubernetes volume does. Private entries are enough there.
        if (!isShared)
            TryRestrict(path);
        return TryRestrictAll(entries[true]);
    }

    private static List<FileSystemInfo> EntriesOf(DirectoryInfo directory) =>
        [.. directory.EnumerateFileSystemInfos().Where(entry => entry.LinkTarget is null)];

    private static bool TryRestrictAll(IEnumerable<FileSystemInfo> entries)
    {
        var areAllPrivate = true;
        foreach (var entry in entries)
        {
            areAllPrivate &= TryRestrict(entry.FullName);
            if (entry is DirectoryInfo directory)
                areAllPrivate &= TryRestrictContents(directory);
        }

        return areAllPrivate;
    }

    private static bool TryRestrictContents(DirectoryInfo directory)
    {
        try
        {
            return TryRestrictAll(EntriesOf(directory));
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private static bool TryRestrict(string path)
    {
        try
        {
            var mode = File.GetUnixFileMode(path);
            if ((mode & GroupAndOthers) != UnixFileMode.None)
                File.SetUnixFileMode(path, mode & ~GroupAndOthers);
            return true;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
