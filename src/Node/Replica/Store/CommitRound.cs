using System.Buffers;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// One group commit of a store: the rows that its writes have looked up, the resulting write batch, and the responses to send once the
/// batch is durable.
/// </summary>
/// <remarks>
/// Each row is looked up once per round, and later writes to it see the effect of earlier ones before it is durable. A store double-buffers
/// two rounds: one accepts writes while the other commits. They then swap roles and reuse their buffers.
/// </remarks>
/// <param name="keepsLeaves">True if each batch also carries its changes to the store's Merkle tree.</param>
/// <param name="keepsKeys">True if each batch also carries its changes to the store's key index.</param>
internal sealed class CommitRound(bool keepsLeaves = false, bool keepsKeys = false) : IChangedKeys
{
    /// <summary>A round stops accepting writes once its rows and batch reach this size.</summary>
    private const int LimitBytes = 4 * 1024 * 1024;

    private const int KeptRows = 4_096;

    /// <summary>A batch's buffer is reused if it held at most this much, or only rows of an ordinary size.</summary>
    private const int KeptBytes = 1024 * 1024;
    private const int OrdinaryRowBytes = 16 * 1024;

    private readonly Dictionary<RowId, RoundRow> _rows = [];

    /// <summary>The values of <see cref="_rows"/>, followed by idle objects from earlier rounds.</summary>
    private readonly List<RoundRow> _rowPool = [];

    /// <summary>Holds the row keys, and the copies of cached records. Its slices stay valid when it grows.</summary>
    private ArrayBufferWriter<byte> _buffer = new();
    private readonly List<(object Caller, ulong Number, ReplicaReply Reply)> _writers = [];
    private readonly LeafDeltas? _leaves = keepsLeaves ? new LeafDeltas() : null;
    private readonly KeyChanges? _keys = keepsKeys ? new KeyChanges() : null;
    private readonly FieldChanges _fields = new();
    private readonly ArrayBufferWriter<byte> _note = new();
    private long _loadedBytes;

    public WriteBatch Batch { get; private set; } = new();

    /// <summary>The ring version that the round's first write was checked against.</summary>
    public long RingEpoch { get; set; }

    /// <summary>The field indexes whose changes the round notes.</summary>
    public ImmutableArray<FieldIndex> Indexes
    {
        get => _fields.Indexes;
        set => _fields.Indexes = value;
    }

    /// <summary>The rows whose further writes are parked until this round has ended.</summary>
    public List<RowId> DeferredRows { get; } = [];

    /// <summary>The locks of the round's conditional writes, which are released when the round has ended.</summary>
    public List<(Token Token, ConditionLock Lock)> Locks { get; } = [];

    /// <summary>The number of writes whose responses wait for this commit.</summary>
    public int Writers => _writers.Count;

    /// <summary>True if there is nothing to commit and no response to send.</summary>
    public bool IsEmpty => _writers.Count == 0 && Batch.Count == 0;

    public bool IsFull => Batch.ByteSize + _loadedBytes >= LimitBytes || IsNoteFull;

    /// <summary>True if the round must accept no further write. A value's entries can be much larger than the value.</summary>
    public bool IsNoteFull => _keys?.Encoded.Length >= LimitBytes;

    /// <summary>True if <see cref="ReplaceUnread"/> cannot be used for a key, because its old entries must be removed.</summary>
    public bool IsIndexed(ReadOnlySpan<byte> key) => _fields.NeedsRecord(key);

    /// <summary>True if a write of this round has used the row.</summary>
    public bool Contains(RowId row) => _rows.ContainsKey(row);

    /// <summary>True if this round writes or removes the row.</summary>
    public bool HasChanged(RowId row) => _rows.TryGetValue(row, out var used) && used.IsChanged;

    /// <summary>Returns the round's row for a key, adding it on first use. All writes to the key share the same object.</summary>
    /// <param name="id">The row.</param>
    /// <param name="before">The round that is being committed, if any.</param>
    /// <param name="isNew">True if neither round has the row, so that it must be looked up in the store.</param>
    public RoundRow GetOrAddRow(RowId id, CommitRound? before, out bool isNew)
    {
        ref var row = ref CollectionsMarshal.GetValueRefOrAddDefault(_rows, id, out var isKnown);
        isNew = !isKnown;
        if (isKnown) return row!;
        if (_rowPool.Count < _rows.Count) _rowPool.Add(new RoundRow());
        row = _rowPool[_rows.Count - 1];
        var key = Reserve(id.Length);
        id.WriteTo(key.Span);
        row.Reset(id, key);
        if (before is null || !before._rows.TryGetValue(id, out var earlier) || !earlier.IsLoaded) return row;
        row.Set(earlier);
        isNew = false;
        return row;
    }

    /// <summary>Sets a row from the cache, if it is there, and counts its bytes toward the round's limit.</summary>
    public bool TryLoad(RoundRow row, RowCache cache)
    {
        if (!cache.TryGet(row.Id, out var record, out var digest)) return false;
        var copy = Reserve(record.Length);
        record.CopyTo(copy.Span);
        _loadedBytes += record.Length;
        row.SetBorrowed(copy, digest);
        return true;
    }

    /// <summary>Sets a row from an in-memory lookup and counts its bytes toward the round's limit.</summary>
    public void Load(RoundRow row, MemoryRow found)
    {
        _loadedBytes += found.Value.Length;
        row.Set(found);
    }

    /// <summary>
    /// Replaces a row's record. Every change to a record must go through this method, <see cref="ReplaceUnread"/> or
    /// <see cref="Remove"/>, so that the Merkle tree, the key index and the row cache stay in sync.
    /// </summary>
    /// <param name="row">The row.</param>
    /// <param name="encoded">The new record.</param>
    /// <param name="decoded">The same record, if the caller has it.</param>
    /// <param name="isVisible">False if readers see the same value as before.</param>
    public void Replace(RoundRow row, ReadOnlyMemory<byte> encoded, Record? decoded = null, bool isVisible = true)
    {
        Invariant.Assert(row.IsLoaded);
        row.IsPublished |= isVisible;
        var (before, after) = (row.Digest, RowDigest.Of(encoded, row.Id.Key.Span));
        var hasSiblings = decoded is { Siblings.Length: > 1 };
        Batch.Put(row.Key.Span, encoded.Span, ReusedRangesOf(row, encoded, hasSiblings));
        if (hasSiblings) row.SiblingBytes += encoded.Length;
        NoteFields(row, encoded.Span);
        row.Change(encoded, after, decoded);
        NoteChange(row, before, after);
    }

    /// <summary>Replaces a record that has not been looked up, but whose digest the store has confirmed, with a plain record.</summary>
    public void ReplaceUnread(RoundRow row, RowDigest stored, ReadOnlyMemory<byte> encoded)
    {
        Invariant.Assert(row.LookupResult is null && !IsIndexed(row.Id.Key.Span));
        row.IsPublished = true;
        var after = RowDigest.Of(encoded, row.Id.Key.Span);
        Batch.Put(row.Key.Span, encoded.Span);
        if (_keys is not null) _fields.AddPlain(_keys, row.Id.Key.Span, stored.Lifetime, after.Lifetime);
        row.Change(encoded, after, decoded: null);
        NoteChange(row, stored, after);
    }

    /// <summary>Removes a row's record.</summary>
    public void Remove(RoundRow row)
    {
        Invariant.Assert(row.Exists);
        var before = row.Digest;
        Batch.Delete(row.Key.Span);
        NoteFields(row, after: []);
        row.Change(null, default, null);
        NoteChange(row, before, default);
    }

    /// <summary>Copies the round's changes to the cache. Call it once they are durable, and before any of them is acknowledged.</summary>
    public void Update(RowCache cache)
    {
        foreach (var row in CollectionsMarshal.AsSpan(_rowPool)[.._rows.Count])
        {
            if (!row.IsChanged) continue;
            if (row.Exists) cache.Put(row.Id, row.Span, row.Digest);
            else cache.Remove(row.Id);
        }
    }

    /// <summary>Records the rows that the round has written or removed.</summary>
    public void Update(LastChanges changes)
    {
        foreach (var row in CollectionsMarshal.AsSpan(_rowPool)[.._rows.Count])
        {
            if (row.IsChanged) changes.Note(row.Id.Token, isRemoved: !row.Exists);
        }
    }

    /// <inheritdoc/>
    public IEnumerable<(ReadOnlyMemory<byte> Key, ulong Hash)> Changes()
    {
        for (var i = 0; i < _rows.Count; i++)
        {
            if (_rowPool[i] is { IsPublished: true } row) yield return (row.Id.Key, row.Digest.Hash);
        }
    }

    /// <summary>Attaches the note of the round's changes to its batch, and returns the batch. Call it just before the commit.</summary>
    public WriteBatch Seal()
    {
        if (_keys is null)
        {
            Batch.Note = _leaves?.Note ?? default;
            return Batch;
        }

        _note.ResetWrittenCount();
        StoreNote.Write(_note, _leaves is null ? StoreNote.UnknownLeafChanges : _leaves.Note.Span, _keys.Encoded.Span);
        Batch.Note = _note.WrittenMemory;
        return Batch;
    }

    /// <summary>Queues a response that is sent when the round commits.</summary>
    public void ReplyAfterCommit(in PendingWrite write, ReplicaReply reply)
    {
        var keyLock = write.Work.Request switch
        {
            ReplicaStore store => store.Lock,
            AssignDotRequest request => request.Lock,
            _ => null,
        };
        if (keyLock is not null) Locks.Add((write.Row.Token, keyLock));
        ReplyAfterCommit(write.Caller, write.Work.Number, reply);
    }

    /// <inheritdoc cref="ReplyAfterCommit(in PendingWrite, ReplicaReply)"/>
    public void ReplyAfterCommit(object caller, ulong number, ReplicaReply reply) => _writers.Add((caller, number, reply));

    /// <summary>Sends the queued responses and clears the round. If the commit failed, every caller gets the rejection instead.</summary>
    public void End(IStorePort port, ReplicaRefusal? refusal)
    {
        foreach (var (caller, number, reply) in _writers) port.Respond(caller, new WorkResponse(number, refusal ?? reply));
        Clear();
    }

    public void Clear()
    {
        _writers.Clear();
        DeferredRows.Clear();
        Locks.Clear();
        foreach (var row in CollectionsMarshal.AsSpan(_rowPool)[.._rows.Count]) row.Reset(default, default);
        if (_rowPool.Count > KeptRows) _rowPool.RemoveRange(KeptRows, _rowPool.Count - KeptRows);
        _rows.Clear();
        _loadedBytes = 0;
        _leaves?.Clear();
        _keys?.Clear();

        // Do not retain a buffer that large records have inflated.
        if (Batch.ByteSize > Math.Clamp((long)Batch.Count * OrdinaryRowBytes, KeptBytes, LimitBytes)) Batch = new WriteBatch();
        else Batch.Clear();
        if (_buffer.Capacity > LimitBytes) _buffer = new ArrayBufferWriter<byte>();
        else _buffer.ResetWrittenCount();
    }

    private static ReusedRange[] ReusedRangesOf(RoundRow row, ReadOnlyMemory<byte> encoded, bool hasSiblings)
    {
        if (row.Span.Length < CommonRanges.MinimumBytes) return [];
        if (CommonRanges.AreLikely(encoded.Span)) return CommonRanges.Find(row.Span, encoded.Span);
        return hasSiblings && row.Span.Length >= SiblingDelta.MinimumBytes ? SiblingDelta.SharedValues(row.Borrowed!.Value, encoded) : [];
    }

    private Memory<byte> Reserve(int bytes)
    {
        var memory = _buffer.GetMemory(bytes)[..bytes];
        _buffer.Advance(bytes);
        return memory;
    }

    private void NoteFields(RoundRow row, ReadOnlySpan<byte> after)
    {
        if (_keys is not null) _fields.Add(_keys, row.Id.Key.Span, row.Span, after);
    }

    private void NoteChange(RoundRow row, RowDigest before, RowDigest after)
    {
        _leaves?.Add(row.Key.Span, before.Hash, after.Hash);
        if (before.Lifetime != after.Lifetime) _keys?.Add(row.Id.Key.Span, after.Lifetime);
    }
}
