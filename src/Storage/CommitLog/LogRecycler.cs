using System.Diagnostics;

namespace AkkaKv.Storage;

/// <summary>Creates commit logs, and keeps one spare file to be overwritten by the next: an obsolete log, or a preallocated file.</summary>
/// <remarks>
/// <para><b>Why.</b> When an append extends a file, the sync must also write the file's size and block allocation. Preallocating the log
/// reduces that cost, and overwriting previously written blocks is cheaper still. Single synced writes are 20 to 40% faster than with a
/// growing log; groups of 100 KB or more gain nothing. Commits wait for the switch to the next log, so the flush thread provides the
/// spare beforehand.</para>
/// <para><b>Crash safety</b> depends on this order:</para>
/// <list type="number">
/// <item>The manifest durably records that the old log is obsolete. The log becomes the spare but keeps its name, so if that edit is lost
/// to corruption, either the log is still intact or the loss is detected.</item>
/// <item>The current log is durably sealed. Meanwhile, the spare gets the next log's header. Recovery still ignores it, because its name
/// is that of an obsolete log.</item>
/// <item>The spare is durably renamed to the next log's name.</item>
/// <item>Only then are records written over the old content, which is never valid under the new name. This relies on file numbers never
/// being reused: recovery continues after the highest number on disk, and no record is written before its file's name is durable.</item>
/// </list>
/// <para>A spare left by an earlier process is deleted: after a failed sync, its cached content may differ from the disk.</para>
/// </remarks>
internal sealed class LogRecycler(StoreDirectory directory, StorageOptions options, StoreHealth health)
{
    /// <summary>No log has the number 0, so every release deletes this file as an obsolete log.</summary>
    private static readonly string UnusedLog = FileNames.Of(FileKind.Log, 0);

    /// <summary>
    /// The spare's file name, or null for none. The flush thread sets it and the log thread takes it, each with one atomic operation.
    /// </summary>
    private string? _spare;

    /// <summary>Creates a log whose header and name are durable before any record is written.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The store's directory.</param>
    /// <param name="number">The new log's number.</param>
    /// <param name="firstSequence">The sequence number of its first row.</param>
    /// <param name="options">Provides the log version and preallocation size.</param>
    public static LogWriter Create(IFileSystem files, string directory, ulong number, ulong firstSequence, StorageOptions options)
    {
        var log = LogWriter.Create(files, directory, FileKind.Log, number, firstSequence, options.LogVersion);
        try
        {
            WriteHeader(log, options);
            files.SyncDirectory(directory);
            return log;
        }
        catch
        {
            log.Dispose();
            throw;
        }
    }

    /// <summary>Called on the flush thread once the manifest durably records that the log is obsolete.</summary>
    public void Retire(ulong log)
    {
        Debug.Assert(log != 0);
        var name = FileNames.Of(FileKind.Log, log);
        if (!IsReusable(name) || !health.AcceptsCommits || Interlocked.CompareExchange(ref _spare, name, null) is not null)
            Delete(name);
    }

    /// <summary>Preallocates a spare, unless there is one. Called on the flush thread.</summary>
    public void PrepareSpare()
    {
        if (options.LogSpaceBytes == 0 || Volatile.Read(ref _spare) is not null)
            return;

        var isCreated = false;
        try
        {
            using (var file = directory.Files.Create(PathOf(UnusedLog)))
            {
                isCreated = true;
                file.Allocate(options.LogSpaceBytes);
                file.Sync();
            }

            Volatile.Write(ref _spare, UnusedLog);
        }
        catch (IOException)
        {
            // The log thread can create the next log itself. A file that existed already may be the spare that it has just taken.
            if (isCreated)
                Delete(UnusedLog);
        }
    }

    /// <summary>Seals the current log and starts the next one, in the spare if there is one. Called on the log thread.</summary>
    /// <param name="firstSequence">The sequence number of the next log's first row.</param>
    /// <param name="seal">Durably seals the current log.</param>
    /// <param name="companion">Runs <paramref name="seal"/> while the spare gets its header.</param>
    public LogWriter Begin(ulong firstSequence, Action seal, Companion companion)
    {
        var number = directory.NewFileNumber();
        if (TakeSpare() is not { } spare)
        {
            seal();
            return Create(directory.Files, directory.Location, number, firstSequence, options);
        }

        LogWriter? log = null;
        try
        {
            companion.RunBoth(seal, () =>
            {
                log = LogWriter.Begin(directory.Files.Reuse(PathOf(spare)), FileKind.Log, number, firstSequence, options.LogVersion);
                WriteHeader(log, options);
            });
            directory.Files.Rename(PathOf(spare), directory.PathOf(FileKind.Log, number));
            directory.SyncNames();
            return log!;
        }
        catch
        {
            log?.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Call only after the store's threads have exited. A read-only store leaves its spare for the next recovery to delete.
    /// </summary>
    public void DeleteSpare()
    {
        if (_spare is not null)
            Delete(_spare);
        _spare = null;
    }

    private static void WriteHeader(LogWriter log, StorageOptions options)
    {
        // If preallocation fails, the log grows as it is written.
        if (options.LogSpaceBytes > 0)
            log.Allocate(options.LogSpaceBytes, syncsEveryAppend: options.SyncInterval == TimeSpan.Zero);
        log.Sync();
    }

    private string? TakeSpare()
    {
        var spare = Interlocked.Exchange(ref _spare, null);
        if (spare is null || IsReusable(spare))
            return spare;

        // A backup has hard-linked the file since it was retired.
        Delete(spare);
        return null;
    }

    /// <summary>
    /// A log that a huge batch has extended beyond the normal size is not reused. Neither is a log that may have another hard link, because
    /// overwriting it would also change the linked file.
    /// </summary>
    private bool IsReusable(string name)
    {
        if (options.LogSpaceBytes == 0)
            return false;

        try
        {
            var path = PathOf(name);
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

    private void Delete(string name) => directory.Files.DeleteUnneeded(directory.Location, [name]);

    private string PathOf(string name) => Path.Combine(directory.Location, name);
}
