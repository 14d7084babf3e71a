namespace AkkaKv.Storage;

internal static class FileSystemExtensions
{
    /// <summary>Reads a whole file. Use only for files of bounded size.</summary>
    public static byte[] ReadAll(this IFileSystem files, string path)
    {
        using var file = files.OpenRead(path);
        var bytes = GC.AllocateUninitializedArray<byte>(checked((int)file.Length));
        var read = file.Read(0, bytes);
        return read == bytes.Length ? bytes : bytes[..read];
    }

    /// <summary>
    /// Deletes obsolete files. Errors are harmless and ignored: nothing references the files, and the next recovery retries.
    /// <paramref name="pause"/> is called between the pieces of a large file.
    /// </summary>
    public static int DeleteUnneeded(this IFileSystem files, string directory, IReadOnlyCollection<string> names, Action? pause = null)
    {
        if (names.Count == 0)
            return 0;

        var deleted = 0;
        try
        {
            foreach (var name in names)
            {
                files.DeleteGradually(Path.Combine(directory, name), pause);
                deleted++;
            }

            files.SyncDirectory(directory);
        }
        catch (IOException)
        {
            // See the summary.
        }

        return deleted;
    }
}
