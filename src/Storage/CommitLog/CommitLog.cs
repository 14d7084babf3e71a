using System.Diagnostics;

namespace AkkaKv.Storage;

/// <summary>
/// The write-ahead log. Appends and syncs commit groups, and switches to a new file when the memtable is full. Owned by the log thread.
/// </summary>
/// <remarks>
/// <para><b>Invariants:</b></para>
/// <list type="number">
/// <item>Sequence numbers have no gaps, within a file or across files, so missing data is detectable.</item>
/// <item>A file is durably sealed before the next one gets its name. Only the newest file may end without a final record; a torn tail in
/// any other file is corruption.</item>
/// <item>After a failed append or sync, the file is never written or synced again. The OS may have discarded the dirty pages, so a later
/// successful sync would prove nothing.</item>
/// </list>
/// <para><b>Two sequence numbers.</b> Rows up to <c>_writtenSequence</c> have reached the OS, and rows up to <see cref="SyncedSequence"/>
/// are on disk. They differ only during a sync, or between the periodic syncs of <see cref="StorageOptions.SyncInterval"/>.</para>
/// </remarks>
internal sealed class CommitLog : IDisposable
{
    private readonly StorageOptions _options;
    private readonly LogRecycler _logs;
    private readonly TimeProvider _time;
    private readonly string _label;

    /// <summary>Null in a store that opened read-only.</summary>
    private LogWriter? _writer;

    /// <summary>
    /// Writes large groups while the log thread inserts their rows, and seals a file while the log thread starts the next. The log thread
    /// does not access this object meanwhile. Null if there is no writer.
    /// </summary>
    private readonly Companion? _syncer;

    /// <summary>The timestamp of the oldest unsynced append, or null if everything is synced.</summary>
    private long? _unsyncedSince;

    private ulong _writtenSequence;

    /// <summary>This field and the following ones may be read by any thread.</summary>
    private ulong _syncedSequence;

    private long _writtenBytes;
    private long _syncs;
    private long _syncTicks;

    /// <param name="directory">Its name labels the store's metrics, unless the options set a label.</param>
    /// <param name="options">Provides the sync interval.</param>
    /// <param name="logs">Creates subsequent log files.</param>
    /// <param name="writer">The first log file.</param>
    /// <param name="lastSequence">The store's last sequence number, which is durable.</param>
    /// <param name="time">The clock.</param>
    public CommitLog(
        StoreDirectory directory, StorageOptions options, LogRecycler logs, LogWriter? writer, ulong lastSequence, TimeProvider time)
    {
        _label = options.LabelOf(directory.Location);
        _options = options;
        _logs = logs;
        _writer = writer;
        _syncer = writer is null ? null : new Companion($"log sync of {directory.Location}");
        _writtenSequence = _syncedSequence = lastSequence;
        _time = time;
    }

    /// <summary>The highest durable sequence number.</summary>
    public ulong SyncedSequence => Volatile.Read(ref _syncedSequence);

    public CommitStatistics Statistics => new()
    {
        LogBytesWritten = Volatile.Read(ref _writtenBytes),
        Syncs = Volatile.Read(ref _syncs),
        SyncTime = TimeSpan.FromTicks(Volatile.Read(ref _syncTicks)),
    };

    /// <summary>
    /// How long the log thread may wait for commits before <see cref="Sync"/> is due. Infinite if everything is synced.
    /// </summary>
    public TimeSpan UntilSyncIsDue
    {
        get
        {
            if (_unsyncedSince is not { } since)
                return Timeout.InfiniteTimeSpan;
            var left = _options.SyncInterval - _time.GetElapsedTime(since);
            return left > TimeSpan.Zero ? left : TimeSpan.Zero;
        }
    }

    /// <summary>Writes a group. Returns once it is durable or, with a sync interval, once it has reached the OS.</summary>
    /// <param name="group">The commits.</param>
    /// <param name="inserted">The memtable, if it already holds the group's rows, so that they can be written as patches.</param>
    public void Write(List<Commit> group, Memtable? inserted = null)
    {
        var last = _writtenSequence;
        foreach (var commit in group)
        {
            Debug.Assert(commit.LastSequence == last + (ulong)commit.Batch!.Count);
            _writer!.AddBatch(last + 1, inserted is null ? commit.Batch! : PatchedBatch.Of(commit.Batch!, last + 1, inserted));
            last = commit.LastSequence;
        }

        var before = _writer!.Bytes;
        if (_options.SyncInterval == TimeSpan.Zero)
        {
            SyncFile();
            _writtenSequence = last;
            Volatile.Write(ref _syncedSequence, last);
        }
        else
        {
            // A failed log is never synced again, so schedule the sync only after the append succeeds.
            var since = _unsyncedSince ?? _time.GetTimestamp();
            _unsyncedSince = null;
            _writer.Append();
            _writtenSequence = last;
            _unsyncedSince = since;
        }

        _writtenBytes += _writer.Bytes - before;
    }

    /// <summary>Writes a group on another thread while this thread runs an action that does not use the log. Waits for both.</summary>
    public void Write(List<Commit> group, Action concurrently) => _syncer!.RunBoth(() => Write(group), concurrently);

    /// <summary>Syncs the commits that were acknowledged but are not yet durable, if any.</summary>
    public void Sync()
    {
        if (_unsyncedSince is null)
            return;

        _unsyncedSince = null;
        SyncFile();
        Volatile.Write(ref _syncedSequence, _writtenSequence);
    }

    /// <summary>Seals the current file, switches to a new one and returns its number.</summary>
    public ulong BeginNext()
    {
        _unsyncedSince = null;
        var next = _logs.Begin(_writtenSequence + 1, Seal, _syncer!);
        _writer!.Dispose();
        _writer = next;
        return next.Number;
    }

    /// <summary>
    /// Writes the record that lets recovery distinguish a clean shutdown from a crash, and releases the file's unused space.
    /// </summary>
    public void MarkClosed()
    {
        Debug.Assert(_syncedSequence == _writtenSequence);
        _writer!.Add(LogRecordKind.Closed, []);
        _writer.Sync();
        _writer.Truncate();
        _writer.Sync();
    }

    public void Dispose()
    {
        _syncer?.Dispose();
        _writer?.Dispose();
    }

    private void Seal()
    {
        _writer!.Add(LogRecordKind.Sealed, []);
        SyncFile();
        Volatile.Write(ref _syncedSequence, _writtenSequence);
    }

    private void SyncFile()
    {
        var started = _time.GetTimestamp();
        _writer!.Sync();
        _syncs++;
        var elapsed = _time.GetElapsedTime(started);
        _syncTicks += elapsed.Ticks;
        StorageMeter.Synced(_label, elapsed);
    }
}
