using System.Diagnostics;

namespace AkkaKv.Storage;

/// <summary>Writes immutable memtables to level 0 tables, one at a time, on the flush thread.</summary>
/// <remarks>
/// <para><b>Outline:</b></para>
/// <code>
/// until the store closes, for the oldest immutable memtable:
///     write the newest row of every key to a table, and sync the file and the directory
///     ask the note keeper to persist its state
///     replace the memtable with the table                          VersionSet
///     retire the log                                               LogRecycler
///     complete the requests waiting for this memtable
/// </code>
/// <para><b>Oldest first.</b> The flushed rows always end where the first log starts, so a missing log appears as a gap, and the manifest
/// needs only the oldest log's number to identify the live logs.</para>
/// <para><b>A dedicated thread.</b> A flush queued behind a multi-gigabyte compaction would stall every writer.</para>
/// <para><b>No flush on close.</b> The rows are durable in their logs, and recovery replays them.</para>
/// </remarks>
internal sealed class Flusher(
    StoreDirectory directory, StorageOptions options, StoreHealth health, VersionSet versions, LogRecycler logs, PageCachePolicy pageCache)
{
    /// <summary>A paced flush ends by the time that the next memtable is a quarter full.</summary>
    private const int BytesPerCommittedByte = 4;

    private const int ProgressBytes = 64 << 10;

    private readonly object _gate = health.Gate;

    /// <summary>Pending flush requests, each with the newest log that it covers. Guarded by the gate.</summary>
    private readonly List<(ulong Log, Commit Request)> _requests = [];

    /// <summary>Guarded by the gate.</summary>
    private bool _isStopping;

    /// <summary>Guarded by the gate.</summary>
    private bool _needsSpareLog;

    /// <summary>Written by the flush thread, read by any.</summary>
    private long _flushes;

    /// <summary>Written by the flush thread, read by any.</summary>
    private long _writtenBytes;

    public long Flushes => Volatile.Read(ref _flushes);

    public long WrittenBytes => Volatile.Read(ref _writtenBytes);

    /// <summary>Completes the request once all currently immutable memtables are flushed. Called on the log thread.</summary>
    /// <exception cref="StorageReadOnlyException">The store is read-only.</exception>
    public void Await(Commit request)
    {
        lock (_gate)
        {
            health.ThrowIfReadOnly();
            if (versions.Current.Immutable is [var newest, ..])
            {
                _requests.Add((newest.LogNumber, request));
                return;
            }
        }

        request.Succeed(versions.VisibleSequence);
    }

    /// <summary>Asks for a spare log file, in case no flush leaves one. Called on the log thread.</summary>
    public void RequestSpareLog()
    {
        lock (_gate)
        {
            _needsSpareLog = true;
            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>The body of the flush thread.</summary>
    public void Run()
    {
        while (WaitForWork(out var memtable))
        {
            try
            {
                if (memtable is null)
                    logs.PrepareSpare();
                else
                    Flush(memtable);
            }
            catch (Exception cause)
            {
                // The rows stay readable in memory and durable in their log.
                health.BecomeReadOnly(cause);
            }
        }
    }

    /// <summary>Stops the flush thread after its current memtable.</summary>
    public void Stop()
    {
        lock (_gate)
        {
            _isStopping = true;
            Monitor.PulseAll(_gate);
        }

        Fail(new ObjectDisposedException(nameof(LsmStore)));
    }

    /// <summary>Fails all pending flush requests.</summary>
    public void Fail(Exception failure)
    {
        foreach (var request in TakeRequests(upToLog: ulong.MaxValue))
            request.Fail(failure);
    }

    /// <summary>
    /// Writes the newest row of every key in a memtable, unless a range drop hides it. Only readers of older snapshots need older rows, and
    /// they hold the memtable itself.
    /// </summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The directory for the table.</param>
    /// <param name="number">The table's file number.</param>
    /// <param name="memtable">May still receive rows newer than <paramref name="lastSequence"/>.</param>
    /// <param name="drops">The range drops with numbers below <paramref name="number"/>.</param>
    /// <param name="options">Block, filter and compression options.</param>
    /// <param name="lastSequence">Newer rows are skipped.</param>
    /// <param name="progress">Periodically receives the row bytes written since its last call.</param>
    /// <returns>Null if no rows remain, in which case no file is written.</returns>
    public static TableInfo? WriteTable(
        IFileSystem files,
        string directory,
        ulong number,
        Memtable memtable,
        RangeDrops drops,
        StorageOptions options,
        ulong lastSequence = ulong.MaxValue,
        Action<long>? progress = null)
    {
        using var scheduling = BatchScheduling.BeginIf(options.IsPaced);
        TableWriter? writer = null;
        var unreportedBytes = 0L;
        try
        {
            var rows = memtable.Iterate();
            for (rows.Seek([]); rows.IsValid; rows.MoveNext())
            {
                // If a key's newest row is hidden, so are all its older rows.
                if (rows.Sequence > lastSequence
                    || (writer is not null && rows.Key.SequenceEqual(writer.LastKey))
                    || drops.Hides(rows.Key, rows.Sequence))
                    continue;

                writer ??= new TableWriter(files, directory, number, memtable.FirstSequence, options);
                writer.Add(rows.Key, rows.Sequence, rows.Kind, rows.Value);
                unreportedBytes += rows.Key.Length + rows.Value.Length;
                if (unreportedBytes < ProgressBytes)
                    continue;

                progress?.Invoke(unreportedBytes);
                unreportedBytes = 0;
            }

            return writer?.Finish();
        }
        finally
        {
            writer?.Dispose();
        }
    }

    /// <summary>Returns false on close.</summary>
    /// <param name="memtable">The memtable to flush, or null if a spare log was requested.</param>
    private bool WaitForWork(out Memtable? memtable)
    {
        lock (_gate)
        {
            while (!_isStopping && (!health.AcceptsCommits || (versions.Current.Immutable.IsEmpty && !_needsSpareLog)))
                Monitor.Wait(_gate);

            memtable = versions.Current.Immutable.LastOrDefault();
            if (memtable is null)
                _needsSpareLog = false;
            return !_isStopping;
        }
    }

    private void Flush(Memtable memtable)
    {
        var (number, drops) = versions.NextTable();
        var pacer = new WorkPacer(BytesPerCommittedByte, () => versions.CommittedBytes, TimeProvider.System);
        pageCache.OnFlush();
        var info = WriteTable(
            directory.Files, directory.Location, number, memtable, drops, options, progress: bytes => pacer.Rest(bytes, IsUrgent));
        Debug.Assert(info is null || info.LargestSequence <= memtable.LastSequence);
        directory.SyncNames();
        var table = info is null ? null : directory.OpenTable(info);
        try
        {
            if (table?.Damage is { } damage)
                throw damage;

            // The next edit allows the log, and the notes in it, to be discarded.
            options.NoteKeeper?.Keep();
            versions.ReplaceMemtable(memtable, table);
        }
        finally
        {
            table?.Release();
        }

        _flushes++;
        _writtenBytes += info?.FileBytes ?? 0;

        logs.Retire(memtable.LogNumber);
        options.FreeSpace?.Measure();
        foreach (var request in TakeRequests(memtable.LogNumber))
            request.Succeed(versions.VisibleSequence);
    }

    private bool IsUrgent()
    {
        lock (_gate)
            return !options.IsPaced || _isStopping || _requests.Count > 0 || versions.Current.Immutable.Length > 1;
    }

    private Commit[] TakeRequests(ulong upToLog)
    {
        lock (_gate)
        {
            var taken = _requests.Where(entry => entry.Log <= upToLog).Select(entry => entry.Request).ToArray();
            _requests.RemoveAll(entry => entry.Log <= upToLog);
            return taken;
        }
    }
}
