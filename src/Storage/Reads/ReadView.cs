using System.Collections.Immutable;

namespace AkkaKv.Storage;

/// <summary>
/// Everything that a read needs, like RocksDB's SuperVersion: the active memtable, the immutable memtables and the tables. Any change
/// creates a new view. A reader can keep using an old view, whose memory and files are released with its last lease.
/// </summary>
/// <remarks>
/// <b>Snapshots are views.</b> A reader takes the view first and the visible sequence number second. No table or immutable memtable in the
/// view then holds a newer row, and newer rows in the active memtable are skipped by sequence number. This is why a flush can keep only the
/// newest row of a key, and why compaction need not track readers. The opposite order would lose rows: the view could be newer than the
/// sequence number, and the row visible at that number might already have been discarded.
/// </remarks>
internal sealed class ReadView
{
    private readonly StripedCount _readers = new();

    /// <summary>Acquires a reference to each memtable and to the version.</summary>
    public ReadView(Memtable open, ImmutableArray<Memtable> immutable, StoreVersion levels)
    {
        Open = open;
        Immutable = immutable;
        Levels = levels;

        open.Acquire();
        foreach (var memtable in immutable)
            memtable.Acquire();
        levels.Acquire();
    }

    /// <summary>The active memtable, which receives writes.</summary>
    public Memtable Open { get; }

    /// <summary>The memtables waiting to be flushed, newest first.</summary>
    public ImmutableArray<Memtable> Immutable { get; }

    public StoreVersion Levels { get; }

    public bool TryGetFromMemtables(ReadOnlySpan<byte> key, ulong snapshot, out FoundRow row)
    {
        var found = Open.TryGet(key, snapshot, out row);
        for (var i = 0; i < Immutable.Length && !found; i++)
            found = Immutable[i].TryGet(key, snapshot, out row);

        if (found)
            row = Levels.Drops.Apply(key, row);
        return found;
    }

    /// <inheritdoc cref="IStorageEngine.EstimateReadBytes"/>
    public int? EstimateReadBytes(ReadOnlySpan<byte> key, ulong snapshot)
    {
        var bytes = Open.ValueOf(key, snapshot).Length;
        for (var i = 0; i < Immutable.Length && bytes == 0; i++)
            bytes = Immutable[i].ValueOf(key, snapshot).Length;

        return bytes > 0 ? bytes : Levels.EstimateReadBytes(key);
    }

    /// <inheritdoc cref="IStorageEngine.Holds"/>
    public bool Holds(ReadOnlySpan<byte> key, ulong snapshot, ulong digest)
    {
        if (Open.Contains(key, snapshot))
            return false;
        foreach (var memtable in Immutable)
        {
            if (memtable.Contains(key, snapshot))
                return false;
        }

        return Levels.Holds(key, digest);
    }

    /// <summary>Prepares the memtables for lookups of about <see cref="Memtable.PrefetchKeys"/> keys.</summary>
    public void Prefetch(ReadOnlySpan<ReadOnlyMemory<byte>> keys)
    {
        Open.Prefetch(keys);
        foreach (var memtable in Immutable)
            memtable.Prefetch(keys);
    }

    public bool TryGet(ReadOnlySpan<byte> key, ulong snapshot, out FoundRow row)
    {
        if (TryGetFromMemtables(key, snapshot, out row))
            return true;
        if (!Levels.TryGet(key, out row))
            return false;
        row = Levels.Drops.Apply(key, row);
        return true;
    }

    /// <summary>The value of a key, or null if there is no row.</summary>
    public ReadOnlyMemory<byte>? Get(ReadOnlySpan<byte> key, ulong snapshot)
    {
        // A bare null would become an empty memory here: there is a conversion from a null array.
        return TryGet(key, snapshot, out var row) && row.Kind == RowKind.Put ? row.Value : default(ReadOnlyMemory<byte>?);
    }

    /// <summary>Iterates over every source that overlaps [from, until), with range drops applied within that range.</summary>
    public RowIterator Iterate(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until) => Iterate(from, until, skipCorrupt: false);

    /// <summary>Iterates while skipping corrupt blocks and tables, so a key's first row may not be its newest.</summary>
    public RowIterator IterateReadable(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until) => Iterate(from, until, skipCorrupt: true);

    /// <summary>Iterates over the memtables and the newest runs that overlap the range, so keys without a recent row are absent.</summary>
    public RowIterator IterateNewest(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until, int runs) =>
        Iterate(from, until, skipCorrupt: false, runs);

    /// <summary>A separate iterator for each memtable and run that overlaps the range, newest first. None reads before its seek.</summary>
    public List<RowIterator> IterateEach(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until)
    {
        var sources = SourcesOf(from, until, skipCorrupt: false, int.MaxValue);
        for (var at = 0; at < sources.Count; at++)
            sources[at] = WithDrops(sources[at], from, until);
        return sources;
    }

    private RowIterator Iterate(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until, bool skipCorrupt, int runs = int.MaxValue)
    {
        var sources = SourcesOf(from, until, skipCorrupt, runs);
        return WithDrops(sources is [var only] ? only : new MergingIterator(sources), from, until);
    }

    private List<RowIterator> SourcesOf(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until, bool skipCorrupt, int runs)
    {
        var sources = new List<RowIterator> { Open.Iterate() };
        foreach (var memtable in Immutable)
            sources.Add(memtable.Iterate());
        foreach (var run in Levels.Runs)
        {
            if (run.Overlapping(from, until) is { IsEmpty: false } tables && !AreDropped(tables, from, until) && runs-- > 0)
                sources.Add(new LevelIterator(tables, Levels.Drops, skipCorrupt: skipCorrupt));
        }

        return sources;
    }

    private RowIterator WithDrops(RowIterator rows, ReadOnlySpan<byte> from, ReadOnlySpan<byte> until) =>
        Levels.Drops.Within(from, until) is { All.IsEmpty: false } drops ? new RangeDropIterator(rows, drops) : rows;

    /// <summary>Whether range drops hide all rows of the tables in a range, so that a scan of a dropped range need not read them.</summary>
    private bool AreDropped(ImmutableArray<Table> tables, ReadOnlySpan<byte> from, ReadOnlySpan<byte> until) =>
        !until.IsEmpty && !Levels.Drops.All.IsEmpty && Levels.Drops.HidesAll(tables.Max(table => table.Info.LargestSequence), from, until);

    /// <summary>The caller must keep the view alive during the call.</summary>
    public TableStatistics Statistics()
    {
        return new TableStatistics
        {
            MemtableBytes = Open.UsedBytes,
            ClosedMemtables = Immutable.Length,
            ClosedMemtableBytes = Immutable.Sum(memtable => memtable.UsedBytes),
            CountPerLevel = [.. Enumerable.Range(0, StoreVersion.LevelCount).Select(level => Levels[level].Length)],
            BytesPerLevel = [.. Levels.BytesPerLevel],
            PendingRangeDrops = Levels.Drops.All.Length,
        };
    }

    /// <summary>Returns false if the view has been replaced. The caller then retries with the new view.</summary>
    public bool TryLease(out ReadLease lease)
    {
        var admitted = _readers.TryEnter(out var stripe);
        lease = new ReadLease(this, stripe);
        if (!admitted)
            lease.Release();
        return admitted;
    }

    /// <summary>For <see cref="ReadLease"/>.</summary>
    public void Return(int stripe)
    {
        if (_readers.Leave(stripe))
            ReleaseParts();
    }

    /// <summary>Called once, when the view stops being current. Its references are released with the last lease.</summary>
    public void Retire()
    {
        if (_readers.Retire())
            ReleaseParts();
    }

    /// <summary>Runs on the thread that releases last, possibly the finalizer thread, so it must not throw.</summary>
    private void ReleaseParts()
    {
        Open.Release();
        foreach (var memtable in Immutable)
            memtable.Release();
        Levels.Release();
    }
}
