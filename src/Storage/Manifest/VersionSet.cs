using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics;

namespace AkkaKv.Storage;

/// <summary>
/// Owns the store's current version and installs new ones. A version is the set of live tables (<see cref="StoreVersion"/>). Readers hold
/// it together with the unflushed memtables (<see cref="ReadView"/>).
/// </summary>
/// <remarks>
/// <para><b>A new version</b> results from a flush, a compaction, a trivial move, a range drop or an ingestion. It is installed in this
/// order:</para>
/// <code>
/// under the edit lock:
///     check that the edit still applies to the current version
///     append the edit to the manifest and sync it          on failure: become read-only
///     under the gate: replace the view and wake waiting threads
/// when the last reader releases a removed table: delete its file
/// </code>
/// <para>The manifest is briefly ahead of the view and never behind it, so readers never see a change that a crash could undo.</para>
/// <para><b>Two locks</b> are used, because an edit waits for the disk. The edit lock orders changes to the manifest and the view, and is
/// held during the manifest sync. The gate is held only to replace the view, so a commit that switches memtables does not wait for an
/// unrelated sync. The edit lock is acquired first.</para>
/// <para><b>Reads</b> take neither lock. They lease the view (<see cref="Lease"/>), which stays valid until its last lease is
/// released.</para>
/// </remarks>
internal sealed class VersionSet : IDisposable
{
    private readonly StoreDirectory _directory;
    private readonly StorageOptions _options;
    private readonly StoreHealth _health;
    private readonly object _gate;
    private readonly object _editLock = new();

    /// <summary>Guarded by the edit lock. Null in a store that opened read-only.</summary>
    private readonly Manifest? _manifest;

    /// <summary>
    /// Tables that are no longer live or in use, so their files can be deleted. Filled by the thread that releases the last lease, and
    /// drained by the compaction thread.
    /// </summary>
    private readonly ConcurrentQueue<ulong> _obsoleteTables = new();

    /// <summary>Replaced under the gate, read by any thread. Null once the store is closed.</summary>
    private volatile ReadView? _current;

    /// <summary>Written by the log thread, read by any.</summary>
    private ulong _visibleSequence;

    public VersionSet(
        StoreDirectory directory, StorageOptions options, StoreHealth health, Manifest? manifest, ReadView view, ulong lastSequence)
    {
        _directory = directory;
        _options = options;
        _health = health;
        _gate = health.Gate;
        _manifest = manifest;
        _current = view;
        _visibleSequence = lastSequence;
    }

    /// <summary>
    /// The current view, for the store's own threads. The view may be replaced at any time, but only the log thread replaces the active
    /// memtable, only the flush thread removes the oldest immutable memtable, and the tables change only under the edit lock.
    /// </summary>
    public ReadView Current
    {
        get
        {
            Debug.Assert(!IsClosed);
            return _current!;
        }
    }

    public bool IsClosed => _current is null;

    /// <summary>The highest sequence number visible to readers.</summary>
    public ulong VisibleSequence => Volatile.Read(ref _visibleSequence);

    public bool HasObsoleteTables => !_obsoleteTables.IsEmpty;

    /// <summary>The size of all batches since the store was opened. Written by the log thread, read by any.</summary>
    public long CommittedBytes { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    public TableStatistics Statistics
    {
        get
        {
            // The gate prevents the view from being retired while it is read.
            Debug.Assert(Monitor.IsEntered(_gate));
            return _current?.Statistics() ?? new TableStatistics();
        }
    }

    /// <summary>
    /// Leases the current view and then reads its snapshot sequence number. The order matters; see <see cref="ReadView"/>. The caller must
    /// release the lease.
    /// </summary>
    public ReadLease Lease(out ulong snapshot)
    {
        var lease = LeaseView();
        snapshot = NewestSequenceOf(lease.View);
        return lease;
    }

    /// <summary>The first step of <see cref="Lease"/>. The store may change arbitrarily before the second step.</summary>
    public ReadLease LeaseView()
    {
        while (true)
        {
            var view = _current;
            ObjectDisposedException.ThrowIf(view is null, typeof(LsmStore));
            if (view.TryLease(out var lease))
                return lease;
        }
    }

    /// <summary>
    /// The second step. A view that a range drop has since replaced shows no rows written after the drop; see <see cref="RangeDrops"/>.
    /// Nor does a view have the rows of a later memtable, so its sequence number must not include them.
    /// </summary>
    public ulong NewestSequenceOf(ReadView view)
    {
        var visible = Math.Min(Volatile.Read(ref _visibleSequence), view.Levels.Drops.Horizon);
        var hasLaterMemtable = _current is { } current && current.Open != view.Open;
        return hasLaterMemtable ? Math.Min(visible, view.Open.LastSequence) : visible;
    }

    /// <summary>Makes the active memtable's rows visible up to a sequence number. Called on the log thread.</summary>
    public void Publish(ulong sequence)
    {
        Debug.Assert(sequence > _visibleSequence && sequence == Current.Open.LastSequence);
        Volatile.Write(ref _visibleSequence, sequence);
    }

    /// <summary>Makes the active memtable immutable and directs writes to the next one. Called on the log thread.</summary>
    public void BeginMemtable(Memtable next)
    {
        lock (_gate)
        {
            var (open, immutable) = (Current.Open, Current.Immutable);
            Debug.Assert(!open.IsEmpty && next.LogNumber > open.LogNumber);
            ReplaceView(next, immutable.Insert(0, open), Current.Levels);
        }
    }

    /// <summary>
    /// Replaces the oldest immutable memtable with its table, which is null if all its rows were dropped. Called on the flush thread.
    /// </summary>
    /// <exception cref="StorageReadOnlyException">The store is read-only.</exception>
    public void ReplaceMemtable(Memtable memtable, Table? table)
    {
        lock (_editLock)
        {
            _health.ThrowIfReadOnly();
            Debug.Assert(memtable == Current.Immutable[^1]);
            Debug.Assert(Current.Levels.Tables.All(older => older.Info.LargestSequence < memtable.FirstSequence));
            List<(int Level, Table Table)> added = table is null ? [] : [(0, table)];
            Apply(
                new VersionEdit
                {
                    NextFileNumber = _directory.NextFileNumber,
                    OldestLog = SecondOldestLog(),
                    LastSequence = memtable.LastSequence,
                    Added = [.. added.Select(entry => (entry.Level, entry.Table.Info))],
                },
                added,
                flushed: memtable);
        }
    }

    /// <summary>Replaces a compaction's inputs with its outputs. Called on the compaction thread.</summary>
    /// <exception cref="OperationCanceledException">
    /// The store is read-only, or a range drop has removed an input. The drop itself may already be gone from the manifest, so installing
    /// the outputs could resurrect dropped rows.
    /// </exception>
    public void ReplaceTables(IReadOnlyCollection<TableInfo> inputs, IReadOnlyList<(int Level, Table Table)> outputs)
    {
        lock (_editLock)
        {
            if (!_health.AcceptsCommits || inputs.Any(input => Current.Levels.Find(input) is null))
                throw new OperationCanceledException();

            Apply(
                new VersionEdit
                {
                    NextFileNumber = _directory.NextFileNumber,
                    Removed = [.. inputs.Select(input => input.Number)],
                    Added = [.. outputs.Select(output => (output.Level, output.Table.Info))],
                },
                outputs);
        }
    }

    /// <summary>
    /// Changes the tables' level in the manifest without rewriting them. Called on the compaction thread. Throws the same exceptions as
    /// <see cref="ReplaceTables"/>.
    /// </summary>
    public void MoveTables(IReadOnlyCollection<TableInfo> tables, int level)
    {
        lock (_editLock)
        {
            var moved = tables.Select(Current.Levels.Find).OfType<Table>().Select(table => (level, table));
            ReplaceTables(tables, [.. moved]);
        }
    }

    /// <summary>
    /// Drops the currently visible rows of a range, up to a sequence number. Called on the log thread between groups, after the caller has
    /// synced all visible rows.
    /// </summary>
    /// <exception cref="StorageReadOnlyException">The store is read-only.</exception>
    public void DropRange(byte[] from, byte[] until, ulong upToSequence)
    {
        lock (_editLock)
        {
            _health.ThrowIfReadOnly();
            _options.NoteKeeper?.Dropping(from, until);
            var drop = new RangeDrop(_directory.NewFileNumber(), Math.Min(upToSequence, _visibleSequence), from, until);
            Apply(
                new VersionEdit
                {
                    NextFileNumber = _directory.NextFileNumber,
                    AddedDrops = [drop],
                    Removed = [.. Current.Levels.Tables.Where(table => drop.HidesAll(table.Info)).Select(table => table.Info.Number)],
                },
                added: []);
            _options.NoteKeeper?.Dropped();
        }
    }

    /// <summary>Adds an ingested table to level 0. Called on the log thread between groups.</summary>
    /// <exception cref="StorageReadOnlyException">The store is read-only.</exception>
    public void Ingest(Table table)
    {
        lock (_editLock)
        {
            _health.ThrowIfReadOnly();
            Debug.Assert(table.Info.LargestSequence == 0);
            var edit = new VersionEdit { NextFileNumber = _directory.NextFileNumber, Added = [(0, table.Info)] };
            Apply(edit, [(0, table)], isIngestion: true);
        }
    }

    /// <summary>Whether the row with a visible sequence number is in the active memtable. The result may be stale.</summary>
    public bool IsInActiveMemtable(ulong sequence) => _current?.Open is { IsEmpty: false } open && sequence >= open.FirstSequence;

    /// <summary>
    /// Allocates a table number and returns the drops to apply to the table's rows. The edit lock ensures that these are exactly the drops
    /// with smaller numbers.
    /// </summary>
    public (ulong Number, RangeDrops Drops) NextTable()
    {
        lock (_editLock)
            return (_directory.NewFileNumber(), Current.Levels.Drops);
    }

    /// <summary>Runs on the compaction thread, so that commits and reads never wait for large files to be deleted.</summary>
    /// <param name="limit">The maximum number of files.</param>
    /// <param name="pause">Called between the pieces of a file.</param>
    public void DeleteObsoleteTables(int limit, Action pause)
    {
        var names = new List<string>();
        while (names.Count < limit && _obsoleteTables.TryDequeue(out var number))
            names.Add(FileNames.Of(FileKind.Table, number));
        _directory.Files.DeleteUnneeded(_directory.Location, names, pause);
    }

    /// <summary>Call only after the store's threads have exited. Reads that hold a view continue.</summary>
    public void Dispose()
    {
        ReadView view;
        lock (_gate)
            (view, _current) = (Current, null);
        view.Retire();
        _manifest?.Dispose();
    }

    /// <summary>Makes an edit durable and then visible.</summary>
    /// <param name="edit">The edit.</param>
    /// <param name="added">The open tables that it adds.</param>
    /// <param name="flushed">The flushed memtable, if the edit is a flush.</param>
    /// <param name="isIngestion">True if the edit adds an ingested table.</param>
    private void Apply(VersionEdit edit, IReadOnlyList<(int Level, Table Table)> added, Memtable? flushed = null, bool isIngestion = false)
    {
        Debug.Assert(Monitor.IsEntered(_editLock) && !Monitor.IsEntered(_gate));
        var old = Current.Levels;
        var removed = edit.Removed.Select(number => old.Find(_manifest!.State.TableOf(number))!).ToHashSet();
        var finished = Append(edit, leavesNoTrace: isIngestion || edit.AddedDrops.Count > 0);

        // The tables change only under the edit lock. Building a version of many tables takes milliseconds, so it happens outside the gate.
        var drops = edit.AddedDrops.Aggregate(old.Drops, (known, drop) => known.With(drop, _visibleSequence)).Without(finished);
        if (isIngestion)
            drops = drops.WithNewHorizon(_visibleSequence);
        foreach (var table in removed.Except(added.Select(entry => entry.Table)))
            DeleteWhenUnused(table);

        var levels = old.With(removed, added, drops);
        lock (_gate)
        {
            ReplaceView(Current.Open, flushed is null ? Current.Immutable : Current.Immutable.Remove(flushed), levels);
            levels.Release();
        }
    }

    /// <summary>A failure leaves the manifest's content unknown, so it makes the store read-only.</summary>
    /// <returns>The numbers of the range drops that became obsolete.</returns>
    private IReadOnlyList<ulong> Append(VersionEdit edit, bool leavesNoTrace)
    {
        try
        {
            var finished = _manifest!.Append(edit);
            if (leavesNoTrace)
            {
                // A corrupt last edit looks like a torn one. The loss of other edits is detectable from the files that they created or
                // deleted, but a drop or an ingestion leaves no such trace, so it must never be the last edit.
                _manifest.Append(new VersionEdit());
            }

            if (_manifest.EditBytes > _options.ManifestEditLimitBytes)
                _manifest.Rotate(_directory.NewFileNumber());
            return finished;
        }
        catch (Exception failure)
        {
            _health.BecomeReadOnly(failure);
            throw;
        }
    }

    private void ReplaceView(Memtable open, ImmutableArray<Memtable> immutable, StoreVersion levels)
    {
        Debug.Assert(Monitor.IsEntered(_gate));
        var old = Current;
        _current = new ReadView(open, immutable, levels);
        old.Retire();
        Monitor.PulseAll(_gate);
    }

    /// <summary>The oldest log that is still needed once the oldest immutable memtable is in a table.</summary>
    private ulong SecondOldestLog()
    {
        lock (_gate)
            return Current.Immutable is [.., var next, _] ? next.LogNumber : Current.Open.LogNumber;
    }

    /// <summary>Schedules a removed table's file for deletion once its last reader releases it.</summary>
    private void DeleteWhenUnused(Table table) => table.WhenUnused = unused =>
    {
        _obsoleteTables.Enqueue(unused.Info.Number);
        lock (_gate)
            Monitor.PulseAll(_gate);
    };
}
