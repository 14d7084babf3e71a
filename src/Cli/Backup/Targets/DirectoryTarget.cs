using AkkaKv.Storage;

namespace AkkaKv.Cli;

/// <summary>A local or mounted directory. Files and folders are accessible only to their owner, because they contain all data.</summary>
/// <param name="path">The directory, which the first write creates.</param>
/// <param name="sync">Makes writes durable; null for the operating system.</param>
internal sealed class DirectoryTarget(string path, IFileSync? sync = null) : IBackupTarget
{
    /// <summary>The suffix of a file that is being written.</summary>
    public const string TemporarySuffix = ".new";

    private static readonly EnumerationOptions WithoutLinks =
        new() { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint, IgnoreInaccessible = false };

    private readonly string _root = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));

    private readonly IFileSync _sync = sync ?? FileSync.Instance;

    /// <summary>Serializes the creation and removal of folders, so that no write uses a folder before it is durable.</summary>
    private readonly Lock _folders = new();

    /// <summary>The absolute path, which shows the user where a relative one has led.</summary>
    public string Location => _root;

    public Task<IReadOnlyList<StoredObject>> ListAsync(string folder, CancellationToken cancellation) => Task.FromResult(Run(() =>
    {
        try
        {
            // Another worker may rename a file during the listing.
            var files = new DirectoryInfo(PathOf(folder)).EnumerateFiles("*", WithoutLinks).Where(file => file.Exists);
            return (IReadOnlyList<StoredObject>)[.. files.Select(Describe)];
        }
        catch (DirectoryNotFoundException)
        {
            return [];
        }
    }));

    public Task<byte[]?> ReadAsync(string name, int limitBytes, CancellationToken cancellation) => Task.Run(() => Run(() =>
    {
        var info = new FileInfo(PathOf(name));
        if (!info.Exists) return null;
        // Opening a named pipe would block. Like a device, it reports a length of 0.
        if (info.Length == 0) return [];
        using var file = info.OpenRead();
        if (file.Length > limitBytes) throw new InvalidDataException($"it has {file.Length:N0} bytes; expected at most {limitBytes:N0}");
        var content = GC.AllocateUninitializedArray<byte>((int)file.Length);
        file.ReadExactly(content);
        return content;
    }), cancellation);

    public Task WriteAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation) => Task.Run(() => Run(() =>
    {
        var (final, temporary) = (PathOf(name), PathOf(name + TemporarySuffix));
        var folder = Path.GetDirectoryName(final)!;
        lock (_folders) CreateFolder(folder);
        // Never write through a link that is left in place of the temporary file.
        DirectoryEntries.Delete(temporary);
        try
        {
            using var file = OpenPrivate(temporary, FileMode.CreateNew);
            file.Write(content.Span);
            _sync.SyncFile(file);
        }
        catch (IOException)
        {
            Undo(() => File.Delete(temporary));
            throw;
        }

        DirectoryEntries.Rename(temporary, final);
        _sync.SyncDirectory(folder);
        return true;
    }), cancellation);

    public Task DeleteAsync(string name, CancellationToken cancellation) => Task.Run(() => Run(() =>
    {
        var file = new FileInfo(PathOf(name));
        var folder = file.DirectoryName!;
        lock (_folders)
        {
            if (!file.Exists) return false;
            DirectoryEntries.Delete(file.FullName);
            _sync.SyncDirectory(folder);
            if (folder != _root && new DirectoryInfo(folder).LinkTarget is null && !Directory.EnumerateFileSystemEntries(folder).Any())
                Directory.Delete(folder);
            return true;
        }
    }), cancellation);

    /// <summary>The operating system releases the lock when the process exits, so a killed backup can be resumed immediately.</summary>
    public Task<IBackupLock> LockAsync(CancellationToken cancellation) => Task.FromResult(Run<IBackupLock>(() =>
    {
        lock (_folders) CreateFolder(_root);
        try
        {
            var file = OpenPrivate(PathOf("lock"), FileMode.OpenOrCreate);
            FileLocks.Verify(file, PathOf("lock"));
            return new FileLock(file);
        }
        catch (IOException e) when (FileLocks.IsHeld(e))
        {
            throw new CliException(
                ExitCode.Unavailable, $"Another backup is writing to {_root}.", "Wait for it to finish.", "TargetLocked");
        }
    }));

    public void Dispose()
    {
    }

    private static FileStream OpenPrivate(string path, FileMode mode) =>
        PrivateFile.Create(path, new FileStreamOptions { Mode = mode, Access = FileAccess.Write, Share = FileShare.None, BufferSize = 0 });

    /// <summary>Cleans up after a failure, without hiding that failure behind another one.</summary>
    private static void Undo(Action step)
    {
        try
        {
            step();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The caller reports the first failure.
        }
    }

    /// <summary>Creates one level at a time, so that each is private and durable.</summary>
    private void CreateFolder(string folder)
    {
        if (Directory.Exists(folder) || Path.GetDirectoryName(folder) is not { } parent) return;
        CreateFolder(parent);
        PrivateFile.CreateFolder(folder);
        try
        {
            _sync.SyncDirectory(parent);
        }
        catch (IOException)
        {
            // Later writes would assume that an existing folder is durable.
            Undo(() => Directory.Delete(folder));
            throw;
        }
    }

    private StoredObject Describe(FileInfo file) =>
        new(Path.GetRelativePath(_root, file.FullName).Replace(Path.DirectorySeparatorChar, '/'), file.Length, file.LastWriteTimeUtc);

    private string PathOf(string name) => name.Split('/').Any(part => part is "" or "." or ".." || part.AsSpan().ContainsAny('\\', ':'))
        ? throw new ArgumentException($"{name} is not a name inside the target.", nameof(name))
        : Path.Join(_root, name.Replace('/', Path.DirectorySeparatorChar));

    private T Run<T>(Func<T> operation)
    {
        try
        {
            return operation();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException(
                ExitCode.Failed, $"Cannot use the backup directory {_root}: {e.Message}",
                "Check its permissions, its free space and its disk.", "TargetFailed");
        }
    }

    private sealed class FileLock(FileStream file) : IBackupLock
    {
        public void EnsureHeld()
        {
        }

        public ValueTask DisposeAsync() => file.DisposeAsync();
    }
}
