using AkkaKv.Storage;

namespace AkkaKv.Cli;

/// <summary>Makes the files that a command writes durable. Both methods throw <see cref="IOException"/> if the disk fails.</summary>
internal interface IFileSync
{
    void SyncFile(FileStream file);

    /// <summary>Makes creations, renames and deletions in a directory durable.</summary>
    void SyncDirectory(string path);
}

internal sealed class FileSync : IFileSync
{
    public static FileSync Instance { get; } = new();

    public void SyncFile(FileStream file)
    {
        file.Flush();
        DiskSync.File(file.SafeFileHandle, file.Name);
    }

    public void SyncDirectory(string path) => DiskSync.Directory(path);
}
