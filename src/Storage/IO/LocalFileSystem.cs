using System.Diagnostics;
using Microsoft.Win32.SafeHandles;

namespace AkkaKv.Storage;

/// <summary>The local file system. Except on Windows, only their owner can access the files and directories that it creates.</summary>
public sealed class LocalFileSystem : IFileSystem
{
    /// <summary>The shared, stateless instance.</summary>
    public static LocalFileSystem Instance { get; } = new();

    private LocalFileSystem()
    {
    }

    /// <inheritdoc/>
    public IWritableFile Create(string path) =>
        new WritableFile(OpenFile(path, FileMode.CreateNew, FileAccess.Write, FileShare.Read | FileShare.Delete), path);

    /// <inheritdoc/>
    public IWritableFile Reuse(string path) =>
        new WritableFile(OpenFile(path, FileMode.Open, FileAccess.Write, FileShare.Read | FileShare.Delete), path);

    /// <inheritdoc/>
    public IReadableFile OpenRead(string path) =>
        new ReadableFile(OpenFile(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete));

    /// <inheritdoc/>
    public bool FileExists(string path) => File.Exists(path);

    /// <inheritdoc/>
    public bool HasOneName(string path) => PosixSpace.CountNames(path) == 1;

    /// <inheritdoc/>
    public IReadOnlyList<string> ListFiles(string directory) =>
        Directory.Exists(directory) ? [.. Directory.EnumerateFiles(directory).Select(path => Path.GetFileName(path))] : [];

    /// <inheritdoc/>
    public void CreateDirectory(string directory)
    {
        if (Directory.Exists(directory))
            return;

        var parent = Path.GetDirectoryName(Path.GetFullPath(directory));
        if (parent is not null)
            CreateDirectory(parent);

        TranslateAccessDenied(() => OwnerOnly.CreateDirectory(directory));
        if (parent is not null)
            SyncDirectory(parent);
    }

    /// <inheritdoc/>
    public bool MakePrivate(string directory, Func<string, bool> isOwned)
    {
        var isPrivate = true;
        TranslateAccessDenied(() => isPrivate = OperatingSystem.IsWindows() || PermissionRepair.Run(directory, isOwned));
        return isPrivate;
    }

    /// <inheritdoc/>
    public void Rename(string source, string target) => ChangeEntry(() => DirectoryEntries.Rename(source, target));

    /// <inheritdoc/>
    public void Link(string source, string target)
    {
        if (!File.Exists(source))
            throw new FileNotFoundException($"File {source} does not exist.", source);
        TranslateAccessDenied(() => File.CreateHardLink(target, pathToTarget: source));
    }

    /// <inheritdoc/>
    public void Delete(string path) => ChangeEntry(() => DirectoryEntries.Delete(path));

    /// <inheritdoc/>
    public void DeleteGradually(string path, Action? pause) => ChangeEntry(() => GradualDeletion.Run(path, pause));

    /// <inheritdoc/>
    public void SyncDirectory(string directory) => DiskSync.Directory(directory);

    /// <inheritdoc/>
    public IDisposable Lock(string path)
    {
        var file = Open(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, SharingRetry.Brief);
        TranslateAccessDenied(() => FileLocks.Verify(file, path));
        return file;
    }

    private static void ChangeEntry(Action change)
    {
        try
        {
            TranslateAccessDenied(change);
        }
        catch (IOException error) when (error.HResult == SharingRetry.SharingViolation)
        {
            throw new FileOpenException(error);
        }
    }

    /// <summary>Wraps errors in <see cref="FileOpenException"/>, except "already exists" and "not found".</summary>
    private static SafeFileHandle OpenFile(string path, FileMode mode, FileAccess access, FileShare share)
    {
        try
        {
            return Open(path, mode, access, share, SharingRetry.Default);
        }
        catch (IOException error) when (File.Exists(path) != (mode == FileMode.CreateNew))
        {
            throw new FileOpenException(error);
        }
    }

    private static SafeFileHandle Open(string path, FileMode mode, FileAccess access, FileShare share, SharingRetry retry)
    {
        SafeFileHandle? handle = null;
        TranslateAccessDenied(() => retry.Open($"open {path}", () => handle = OwnerOnly.OpenHandle(path, mode, access, share)));
        return handle!;
    }

    /// <summary>
    /// Converts the runtime's permission error to the <see cref="IOException"/> that the interface requires.
    /// </summary>
    private static void TranslateAccessDenied(Action action)
    {
        try
        {
            action();
        }
        catch (UnauthorizedAccessException error)
        {
            throw new IOException(error.Message, error);
        }
    }

    private sealed class WritableFile(SafeFileHandle handle, string path) : IWritableFile, IDirectWrites
    {
        private readonly Writeback _writeback = new(handle, path);
        private DirectAppender? _direct;

        /// <summary>A file that grows after a sync is a log, whose own syncs write it out.</summary>
        private bool _hasSynced;

        public long Length { get; private set; }

        public void BypassCache()
        {
            Debug.Assert(Length == 0 && _direct is null);
            _direct = DirectAppender.TryCreate(handle);
        }

        public void Append(ReadOnlySpan<byte> bytes)
        {
            if (_direct?.TryAppend(bytes, Length) != true)
            {
                _direct?.Dispose();
                _direct = null;
                RandomAccess.Write(handle, bytes, Length);
                if (!_hasSynced)
                    _writeback.Advance(Length + bytes.Length);
            }

            Length += bytes.Length;
        }

        public bool TryAppendDirect(ReadOnlySpan<byte> blocks)
        {
            Debug.Assert(_direct is null);
            if (!DirectIO.TryEnable(handle))
                return false;

            var isWritten = DirectIO.TryWrite(handle, blocks, Length);
            DirectIO.Disable(handle);
            if (!isWritten)
                return false;

            Length += blocks.Length;
            _writeback.Skip(Length);
            return true;
        }

        public bool Allocate(long bytes)
        {
            var before = RandomAccess.GetLength(handle);
            if (before >= bytes || PosixSpace.TryAllocate(handle, bytes))
                return true;

            RandomAccess.SetLength(handle, before);
            return false;
        }

        public void Truncate() => GradualDeletion.Truncate(handle, Length);

        public void Sync()
        {
            _hasSynced = true;
            _writeback.ThrowIfFailed();
            DiskSync.FileData(handle, path);
        }

        public void Dispose()
        {
            _direct?.Dispose();
            handle.Dispose();
        }
    }

    private sealed class ReadableFile(SafeFileHandle handle) : IReadableFile
    {
        /// <summary>Tracked per file, because it depends on the file system.</summary>
        private bool _supportsCachedReads = true;

        public long Length { get; } = RandomAccess.GetLength(handle);

        public int Read(long offset, Span<byte> buffer)
        {
            var total = 0;
            while (total < buffer.Length)
            {
                var read = RandomAccess.Read(handle, buffer[total..], offset + total);
                if (read == 0)
                    break;
                total += read;
            }

            return total;
        }

        public int ReadOnce(long offset, Span<byte> buffer)
        {
            var read = DirectIO.Read(handle, offset, buffer);
            if (read == 0)
                read = Math.Max(0, PosixRead.WithoutCaching(handle, offset, buffer));
            return read + Read(offset + read, buffer[read..]);
        }

        public bool TryReadCached(long offset, Span<byte> buffer)
        {
            if (!_supportsCachedReads)
                return false;

            var read = PosixRead.FromPageCache(handle, offset, buffer);
            if (read == PosixRead.Unsupported)
                _supportsCachedReads = false;
            return read == buffer.Length;
        }

        public void Dispose() => handle.Dispose();
    }
}
