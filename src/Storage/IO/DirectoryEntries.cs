namespace AkkaKv.Storage;

/// <summary>Renames and deletes files. On Windows, it waits for other programs to close them.</summary>
internal static class DirectoryEntries
{
    /// <summary>Replaces any existing target. Durable after <see cref="DiskSync.Directory"/>.</summary>
    public static void Rename(string source, string target) => Change($"replace {target}", () =>
    {
        if (OperatingSystem.IsWindows())
            WindowsFiles.Rename(source, target);
        else
            File.Move(source, target, overwrite: true);
    });

    public static void RenameDirectory(string source, string target) => Change($"move {source}", () => Directory.Move(source, target));

    /// <summary>Does nothing if the file does not exist.</summary>
    public static void Delete(string path) => Change($"delete {path}", () => File.Delete(path));

    private static void Change(string description, Action operation)
    {
        if (OperatingSystem.IsWindows())
            SharingRetry.Default.Change(description, operation);
        else
            operation();
    }
}
