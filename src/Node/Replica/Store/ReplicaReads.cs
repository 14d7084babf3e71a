using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// Serves a store's single-row reads: from the row cache, else from the engine's memory, else through a disk read. A digest read needs no
/// row if the store confirms its hash (<see cref="StoredDigests"/>). Reads that arrived in one message are looked up in groups, so that
/// their CPU cache misses overlap.
/// </summary>
/// <remarks>
/// The engine shows a committed row before the replica learns of the commit and updates the cache. Rows of the round in flight therefore
/// bypass the cache; otherwise a reader could see the new record and then the old one. Not thread-safe.
/// </remarks>
internal sealed class ReplicaReads(IStorePort port, IStorageEngine engine, RowCache cache, PurgeTable purges)
{
    /// <summary>Larger groups are no faster.</summary>
    private const int GroupLimit = 16;

    private readonly (ulong Number, ReplicaRead Read, RowId Row)[] _group = new (ulong, ReplicaRead, RowId)[GroupLimit];
    private readonly ReadOnlyMemory<byte>[] _keys = new ReadOnlyMemory<byte>[GroupLimit];
    private readonly MemoryRow[] _rows = new MemoryRow[GroupLimit];
    private int _count;

    /// <summary>The round that is being committed, if any.</summary>
    public CommitRound? Committing { get; set; }

    /// <summary>Builds the response to a read from the row's value, if any. Thread-safe, and never throws.</summary>
    public static ReplicaReply ResponseTo(ReplicaRead read, ReadOnlyMemory<byte>? value, ulong purgeNumber)
    {
        if (value is not { } bytes) return new ReplicaRecord(0, ReadOnlyMemory<byte>.Empty) { PurgeNumber = purgeNumber };
        try
        {
            return RecordFor(read, RecordHashReader.Hash(bytes, read.Key.Span), bytes, purgeNumber);
        }
        catch (Exception e)
        {
            // Nothing else would catch an exception on a reader thread.
            return new ReplicaRefusal(RefusalReason.Unreadable, e.Message);
        }
    }

    /// <summary>Adds a read to the group. All reads until the next <see cref="Flush"/> must have the same caller.</summary>
    public void Add(object caller, ulong number, ReplicaRead read, RowId row)
    {
        cache.PrefetchBucket(row.Token);
        _group[_count++] = (number, read, row);
        if (_count == GroupLimit) Flush(caller);
    }

    /// <summary>Serves the reads whose rows are in memory, and passes the rest to the disk readers.</summary>
    public void Flush(object caller)
    {
        if (_count == 0) return;
        var group = _group.AsSpan(0, _count);
        _count = 0;

        // Snapshot the purge numbers first: a record must never be sent with a higher number than it was read under.
        var purgeStates = purges.Current;
        foreach (ref var read in group) cache.PrefetchEntry(read.Row.Token);
        var missed = 0;
        foreach (var (number, read, row) in group)
        {
            if (TryGetCached(row, out var record, out var hash))
            {
                var bytes = hash == read.KnownHash ? null : record.ToArray();
                port.Respond(caller, new WorkResponse(number, RecordFor(read, hash, bytes, purgeStates.ValueOf(row.Token).Number)));
            }
            else if (read.KnownHash != 0 && Holds(row, read.KnownHash))
            {
                var confirmed = RecordFor(read, read.KnownHash, default, purgeStates.ValueOf(row.Token).Number);
                port.Respond(caller, new WorkResponse(number, confirmed));
            }
            else
            {
                group[missed++] = (number, read, row);
            }
        }

        if (missed > 0) LookUp(caller, group[..missed], purgeStates);
        group.Clear();
    }

    /// <summary>Finds a row in the cache. The record is valid only until the next call to the replica.</summary>
    public bool TryGetCached(RowId row, out ReadOnlySpan<byte> record, out ulong hash)
    {
        var isCached = cache.TryGet(row, out record, out var digest) && !IsCommitting(row);
        hash = digest.Hash;
        return isCached;
    }

    /// <summary>The size of a cached row, or else the engine's estimate. An outdated size does no harm.</summary>
    public int? EstimateBytes(RowId row)
    {
        if (cache.TryGet(row, out var record, out _)) return record.Length;
        Span<byte> rowKey = stackalloc byte[row.Length];
        row.WriteTo(rowKey);
        return engine.EstimateReadBytes(rowKey);
    }

    /// <summary>Overlaps the CPU cache misses of the next lookups.</summary>
    public void Prefetch(ReadOnlySpan<Token> tokens)
    {
        foreach (var token in tokens) cache.PrefetchBucket(token);
        foreach (var token in tokens) cache.PrefetchEntry(token);
    }

    /// <summary>Finds a row without waiting for the disk. The record is valid only until the next call to the replica.</summary>
    public RowLookup LookUp(RowId row)
    {
        var isStable = !IsCommitting(row) && !cache.IsSuspended;
        if (isStable && cache.TryGet(row, out var cached)) return new RowLookup(MemoryLookup.Found, cached, isStable);
        var lookup = engine.TryGetFromMemory(row.ToRowKey(), out var record);
        if (lookup == MemoryLookup.Found) Cache(row, record);
        return new RowLookup(lookup, record, isStable);
    }

    private static ReplicaReply RecordFor(ReplicaRead read, ulong hash, ReadOnlyMemory<byte> record, ulong purgeNumber)
    {
        if (RegisterAcceptor.BallotsIfLarger(record, read.RegisterLimitBytes) is { } ballots) return ballots;
        return new ReplicaRecord(hash, hash == read.KnownHash ? ReadOnlyMemory<byte>.Empty : record) { PurgeNumber = purgeNumber };
    }

    private bool Holds(RowId row, ulong hash)
    {
        Span<byte> rowKey = stackalloc byte[row.Length];
        row.WriteTo(rowKey);
        return StoredDigests.Confirms(engine, rowKey, hash);
    }

    private bool IsCommitting(RowId row) => Committing?.Contains(row) == true;

    private void LookUp(object caller, ReadOnlySpan<(ulong Number, ReplicaRead Read, RowId Row)> reads, TokenMap<PurgeState> purgeStates)
    {
        for (var i = 0; i < reads.Length; i++) _keys[i] = reads[i].Row.ToRowKey();
        var isTogether = reads.Length > 1 && TryLookUpTogether(reads.Length);
        for (var i = 0; i < reads.Length; i++)
        {
            var (number, read, row) = reads[i];
            var purgeNumber = purgeStates.ValueOf(row.Token).Number;
            ReplicaReply? reply;
            try
            {
                var found = isTogether ? _rows[i] : new MemoryRow(engine.TryGetFromMemory(_keys[i].Span, out var value), value);
                reply = found.Lookup switch
                {
                    MemoryLookup.Found => RecordFor(read, Cache(row, found.Value), found.Value, purgeNumber),
                    MemoryLookup.Absent => ResponseTo(read, null, purgeNumber),
                    _ when port.TryRead(caller, number, read, row.ToRowKey(), purgeNumber) => null,
                    _ => new ReplicaRefusal(RefusalReason.Overloaded, "too many reads are waiting for the disk"),
                };
            }
            catch (Exception e)
            {
                reply = new ReplicaRefusal(RefusalReason.Unreadable, e.Message);
            }

            if (reply is not null) port.Respond(caller, new WorkResponse(number, reply));
            (_keys[i], _rows[i]) = (default, default);
        }
    }

    private bool TryLookUpTogether(int count)
    {
        try
        {
            engine.TryGetFromMemory(_keys.AsSpan(0, count), _rows);
            return true;
        }
        catch (Exception)
        {
            // The exception does not identify the failing row, so look up each row separately.
            return false;
        }
    }

    /// <summary>Caches a record that the engine has just returned, and returns its hash.</summary>
    private ulong Cache(RowId row, ReadOnlyMemory<byte> record)
    {
        var digest = RowDigest.Of(record, row.Key.Span);
        if (!IsCommitting(row)) cache.Put(row, record.Span, digest);
        return digest.Hash;
    }
}
