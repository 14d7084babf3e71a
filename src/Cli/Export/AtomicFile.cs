using AkkaKv.Storage;

namespace AkkaKv.Cli;

/// <summary>
/// Replaces a file atomically by writing a temporary file in the same directory, syncing it, renaming it and syncing the directory. The
/// new file is private, unless it is declared public. For a symbolic link, the target is replaced.
/// </summary>
internal sealed class AtomicFile : ExportTarget
{
    /// <summary>EACCES.</summary>
    private const int AccessDenied = 13;

    private readonly IFileSync _sync;
    private readonly string _path;
    private readonly string _temporaryPath;
    private readonly FileStream _stream;
    private bool _isComplete;

    public AtomicFile(string path, IFileSync sync, bool isPublic = false)
    {
        _sync = sync;
        _path = new FileInfo(path) is { LinkTarget: not null } link
            ? link.ResolveLinkTarget(returnFinalTarget: true)!.FullName
            : Path.GetFullPath(path);
        _temporaryPath = $"{_path}.{Environment.ProcessId}.new";
        _stream = isPublic ? CreatePublic(_temporaryPath) : PrivateFile.Recreate(_temporaryPath);
    }

    public override Stream Stream => _stream;

    public override string? SpillDirectory => Path.GetDirectoryName(_path);

    /// <summary>Syncs a directory, unless that is impossible there.</summary>
    public static void SyncDirectory(string path, IFileSync sync)
    {
        try
        {
            sync.SyncDirectory(path);
        }
        catch (IOException error) when (error.HResult == AccessDenied || DiskSync.IsUnsupported(error.HResult))
        {
            // A write-only directory cannot be opened, and some shared folders cannot sync one. Neither means that a write has failed.
        }
    }

    public override async Task CompleteAsync()
    {
        _sync.SyncFile(_stream);
        await _stream.DisposeAsync();
        DirectoryEntries.Rename(_temporaryPath, _path);
        _isComplete = true;
        try
        {
            SyncDirectory(Path.GetDirectoryName(_path)!, _sync);
        }
        catch (IOException error)
        {
            throw new CliException(
                ExitCode.Failed, $"{_path} was written, but may not survive a power failure: {error.Message}",
                "Check the disk, and run the command again.", "InputOutput");
        }
    }

    public override async ValueTask DisposeAsync()
    {
        try
        {
            await _stream.DisposeAsync();
        }
        finally
        {
            if (!_isComplete)
                File.Delete(_temporaryPath);
        }
    }

    private static FileStream CreatePublic(string path)
    {
        var file = new FileStream(path, FileMode.Create, FileAccess.Write, FileShare.Read);
        // The process's umask applies to new files, but not to this call.
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(file.SafeFileHandle, OwnerOnly.FilePermissions | UnixFileMode.GroupRead | UnixFileMode.OtherRead);
        return file;
    }
}
