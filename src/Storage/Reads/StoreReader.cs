using System.Diagnostics;

namespace AkkaKv.Storage;

/// <summary>The read path. Each read leases the current view, searches it and releases it. Thread-safe and lock-free.</summary>
/// <remarks>
/// <para>A read's snapshot is fixed by taking the view and then the visible sequence number. <see cref="ReadView"/> explains the order, and
/// why flushes and compactions need not track readers.</para>
/// <para>A lease costs two atomic operations on a per-core counter (<see cref="StripedCount"/>). A counter shared by all cores would cost
/// more than a memtable lookup.</para>
/// </remarks>
internal sealed class StoreReader(VersionSet versions)
{
    public ReadOnlyMemory<byte>? Get(ReadOnlySpan<byte> key)
    {
        var lease = versions.Lease(out var snapshot);
        try
        {
            return lease.View.Get(key, snapshot);
        }
        finally
        {
            lease.Release();
        }
    }

    public IReadOnlyList<ReadOnlyMemory<byte>?> Get(IReadOnlyList<ReadOnlyMemory<byte>> keys)
    {
        var lease = versions.Lease(out var snapshot);
        try
        {
            return BatchLookup.Get(lease.View, snapshot, keys);
        }
        finally
        {
            lease.Release();
        }
    }

    public MemoryLookup TryGetFromMemory(ReadOnlySpan<byte> key, out ReadOnlyMemory<byte> value)
    {
        var lease = versions.Lease(out var snapshot);
        try
        {
            (var lookup, value) = GetFromMemory(lease.View, key, snapshot);
            return lookup;
        }
        finally
        {
            lease.Release();
        }
    }

    public void TryGetFromMemory(ReadOnlySpan<ReadOnlyMemory<byte>> keys, Span<MemoryRow> rows)
    {
        Debug.Assert(rows.Length >= keys.Length);
        var lease = versions.Lease(out var snapshot);
        try
        {
            for (var i = 0; i < keys.Length; i++)
            {
                if (i % Memtable.PrefetchKeys == 0)
                    lease.View.Prefetch(keys[i..Math.Min(i + Memtable.PrefetchKeys, keys.Length)]);
                rows[i] = GetFromMemory(lease.View, keys[i].Span, snapshot);
            }
        }
        finally
        {
            lease.Release();
        }
    }

    public int? EstimateReadBytes(ReadOnlySpan<byte> key)
    {
        var lease = versions.Lease(out var snapshot);
        try
        {
            return lease.View.EstimateReadBytes(key, snapshot);
        }
        finally
        {
            lease.Release();
        }
    }

    public bool Holds(ReadOnlySpan<byte> key, ulong digest)
    {
        var lease = versions.Lease(out var snapshot);
        try
        {
            return lease.View.Holds(key, snapshot, digest);
        }
        finally
        {
            lease.Release();
        }
    }

    public Snapshot TakeSnapshot() => new(versions.Lease(out var sequence), sequence);

    public IEnumerable<ReadOnlyMemory<byte>> ReadableKeys(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until)
    {
        using var snapshot = TakeSnapshot();
        var rows = snapshot.View.IterateReadable(from.Span, until.Span);
        byte[] key = [];
        for (rows.Seek(from.Span); rows.IsValid && (until.IsEmpty || rows.Key.SequenceCompareTo(until.Span) < 0); rows.MoveNext())
        {
            // Any row makes the key a candidate. Only a lookup can tell whether its newest row is readable.
            if (key.Length > 0 && rows.Key.SequenceEqual(key)) continue;
            key = rows.Key.ToArray();
            if (IsReadable(snapshot, key)) yield return key;
        }
    }

    public IEnumerable<StorageRow> ScanNewest(IReadOnlyList<(ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> Until)> ranges, int runs)
    {
        using var snapshot = TakeSnapshot();
        var rows = snapshot.View.IterateNewest(ranges[0].From.Span, ranges[^1].Until.Span, runs);
        try
        {
            rows.Seek(ranges[0].From.Span);
            foreach (var (from, until) in ranges)
            {
                if (rows.IsValid && rows.Key.SequenceCompareTo(from.Span) < 0) rows.Seek(from.Span);
                foreach (var row in NewestRows(rows, until, snapshot.Sequence)) yield return row;
            }
        }
        finally
        {
            rows.Close();
        }
    }

    public StorageRow? FindNewest(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until)
    {
        using var snapshot = TakeSnapshot();
        foreach (var rows in snapshot.View.IterateEach(from.Span, until.Span))
        {
            try
            {
                rows.Seek(from.Span);
                // Looking for a second row could read another block.
                foreach (var first in NewestRows(rows, until, snapshot.Sequence)) return first;
            }
            finally
            {
                rows.Close();
            }
        }

        return null;
    }

    public IReadOnlyList<DamagedRange> DamagedRanges()
    {
        var lease = versions.Lease(out _);
        try
        {
            var drops = lease.View.Levels.Drops;
            return
            [
                .. lease.View.Levels.Tables.SelectMany(table => table.DamagedRanges()
                    .Where(range => !drops.HidesAll(table.Info.LargestSequence, range.From.Span, range.Until.Span))),
            ];
        }
        finally
        {
            lease.Release();
        }
    }

    public long ApproximateSize(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until)
    {
        var lease = versions.Lease(out _);
        try
        {
            var bytes = 0L;
            for (var level = 0; level < StoreVersion.LevelCount; level++)
            {
                foreach (var table in lease.View.Levels[level])
                    bytes += table.ApproximateBytes(from, until);
            }

            return bytes;
        }
        finally
        {
            lease.Release();
        }
    }

    /// <summary>Copies each key's newest visible row, from the iterator's position on. A deletion has an empty value.</summary>
    private static IEnumerable<StorageRow> NewestRows(RowIterator rows, ReadOnlyMemory<byte> until, ulong snapshot)
    {
        byte[] key = [];
        for (; rows.IsValid && rows.Key.SequenceCompareTo(until.Span) < 0; rows.MoveNext())
        {
            if (rows.Sequence > snapshot || rows.Key.SequenceEqual(key)) continue;
            key = rows.Key.ToArray();
            yield return new StorageRow(key, rows.Kind == RowKind.Put ? rows.Value.ToArray() : []);
        }
    }

    private static MemoryRow GetFromMemory(ReadView view, ReadOnlySpan<byte> key, ulong snapshot)
    {
        if (!view.TryGetFromMemtables(key, snapshot, out var row))
            return view.Levels.GetFromMemory(key);
        return row.Kind == RowKind.Put ? new MemoryRow(MemoryLookup.Found, row.Value) : new MemoryRow(MemoryLookup.Absent, default);
    }

    private static bool IsReadable(Snapshot snapshot, byte[] key)
    {
        try
        {
            return snapshot.View.Get(key, snapshot.Sequence) is not null;
        }
        catch (CorruptionException)
        {
            return false;
        }
    }
}
