using System.Diagnostics;

namespace AkkaKv.Storage;

/// <summary>Creates commit logs, and keeps one obsolete log as a spare to be overwritten by the next.</summary>
/// <remarks>
/// <para><b>Why.</b> When an append extends a file, the sync must also write the file's size and block allocation. Preallocating the log
/// reduces that cost, and overwriting previously written blocks is cheaper still. Single synced writes are 20 to 40% faster than with a
/// growing log; groups of 100 KB or more gain nothing.</para>
/// <para><b>Crash safety</b> depends on this order:</para>
/// <list type="number">
/// <item>The manifest durably records that the old log is obsolete. The log becomes the spare but keeps its name, so if that edit is lost
/// to corruption, either the log is still there or the gap is detected.</item>
/// <item>The current log is durably sealed. The spare is durably renamed to the next log's name.</item>
/// <item>Only then are the header and records written over the old content. Nothing in the file is valid under its new name until the
/// header is durable, and the old records are never valid under it. This relies on file numbers never being reused: recovery continues
/// after the highest number on disk, and no record is written before its file's name is durable.</item>
/// </list>
/// <para>A spare left by an earlier process is deleted: after a failed sync, its cached content may differ from the disk.</para>
/// </remarks>
internal sealed class LogRecycler(StoreDirectory directory, StorageOptions options, StoreHealth health)
{
    /// <summary>
    /// The spare's file number, or 0 (never a valid number) for none. The flush thread sets it and the log thread takes it, each with one
    /// interlocked operation.
    /// </summary>
    private ulong _spare;

    /// <summary>Called on the flush thread once the manifest durably records that the log is obsolete.</summary>
    public void Retire(ulong log)
    {
        Debug.Assert(log != 0);
        if (!IsReusable(log) || !health.AcceptsCommits || Interlocked.CompareExchange(ref _spare, log, 0) != 0)
            directory.Delete(FileKind.Log, log);
    }

    /// <summary>Creates the next log, reusing the spare if there is one. Called on the log thread.</summary>
    public LogWriter Begin(ulong firstSequence)
    {
        var number = directory.NewFileNumber();
        var spare = Interlocked.Exchange(ref _spare, 0);
        if (spare != 0 && !IsReusable(spare))
        {
            // A backup has hard-linked the file since it was retired.
            directory.Delete(FileKind.Log, spare);
            spare = 0;
        }

        return Create(directory.Files, directory.Location, number, firstSequence, options, spare);
    }

    /// <summary>Creates a log whose header and name are durable before any record is written.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The store's directory.</param>
    /// <param name="number">The new log's number.</param>
    /// <param name="firstSequence">The sequence number of its first row.</param>
    /// <param name="options">Provides the log version and preallocation size.</param>
    /// <param name="spare">The number of a log to overwrite, or 0 for none.</param>
    public static LogWriter Create(
        IFileSystem files, string directory, ulong number, ulong firstSequence, StorageOptions options, ulong spare = 0)
    {
        var path = Path.Combine(directory, FileNames.Of(FileKind.Log, number));
        if (spare != 0)
        {
            files.Rename(Path.Combine(directory, FileNames.Of(FileKind.Log, spare)), path);
            files.SyncDirectory(directory);
        }

        var log = LogWriter.Begin(
            spare == 0 ? files.Create(path) : files.Reuse(path), FileKind.Log, number, firstSequence, options.LogVersion);
        try
        {
            // If preallocation fails, the log grows as it is written.
            if (options.LogSpaceBytes > 0)
                log.Allocate(options.LogSpaceBytes, syncsEveryAppend: options.SyncInterval == TimeSpan.Zero);
            log.Sync();
            if (spare == 0)
                files.SyncDirectory(directory);
            return log;
        }
        catch
        {
            log.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Call only after the store's threads have exited. A read-only store leaves its spare for the next recovery to delete.
    /// </summary>
    public void DeleteSpare()
    {
        if (_spare != 0)
            directory.Delete(FileKind.Log, _spare);
        _spare = 0;
    }

    /// <summary>
    /// A log that a huge batch has extended beyond the normal size is not reused. Neither is a log that may have another hard link, because
    /// overwriting it would also change the linked file.
    /// </summary>
    private bool IsReusable(ulong log)
    {
        if (options.LogSpaceBytes == 0)
            return false;

        try
        {
            var path = directory.PathOf(FileKind.Log, log);
            if (!directory.Files.HasOneName(path))
                return false;
            using var file = directory.Files.OpenRead(path);
            return file.Length <= options.LogSpaceBytes;
        }
        catch (IOException)
        {
            return false;
        }
    }
}
