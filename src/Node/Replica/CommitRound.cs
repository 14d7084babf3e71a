using System.Buffers;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>A row as the writes of one <see cref="CommitRound"/> see it, including changes that are not durable yet.</summary>
/// <param name="key">The row key.</param>
internal sealed class RoundRow(byte[] key)
{
    private ReadOnlyMemory<byte>? _encoded;
    private Record? _record;

    public byte[] Key { get; } = key;

    /// <summary>Whether the row is in memory, absent or possibly on disk; null until it has been looked up.</summary>
    public MemoryLookup? LookupResult { get; private set; }

    /// <summary>The current record, decoded on first use; null if the key has none.</summary>
    /// <exception cref="InvalidDataException">The stored row is not a valid record.</exception>
    public Record? Record
    {
        get
        {
            Invariant.Assert(IsLoaded);
            return _record ??= _encoded is { } bytes ? RecordCodec.Decode(bytes) : null;
        }
    }

    /// <summary>True if the row's content is known: it has been looked up and needs no disk read.</summary>
    public bool IsLoaded => LookupResult is MemoryLookup.Found or MemoryLookup.Absent;

    /// <summary>The record's hash; 0 if the key has no record.</summary>
    public ulong Hash => _encoded is { } bytes
        ? RecordHashReader.Hash(bytes, Key.AsSpan(RowKey.TokenBytes))
        : _record?.Hash(Key.AsSpan(RowKey.TokenBytes)) ?? 0;

    /// <summary>True if the key has a record that belongs in the key index.</summary>
    public bool IsIndexed =>
        _encoded is { } bytes ? IndexedRecord.IsIndexed(bytes) : _record is not null && IndexedRecord.IsIndexed(_record);

    /// <summary>True if the encoded record is available without encoding it, or if the key has no record.</summary>
    public bool IsEncoded(out ReadOnlyMemory<byte>? bytes)
    {
        bytes = _encoded;
        return _encoded is not null || _record is null;
    }

    /// <summary>The encoded record; null if the key has none.</summary>
    public ReadOnlyMemory<byte>? Encoded => IsEncoded(out var bytes) ? bytes : RecordCodec.Encode(_record!);

    /// <summary>True if the record holds a strong key's consensus state. Such records are always kept in encoded form.</summary>
    public bool IsRegister => _encoded is { } bytes && RegisterCodec.IsRegister(bytes);

    /// <summary>Sets the row to an encoded record.</summary>
    public void Set(ReadOnlyMemory<byte> encoded) => (LookupResult, _encoded, _record) = (MemoryLookup.Found, encoded, null);

    /// <summary>Sets the row from an in-memory lookup. The record is decoded lazily.</summary>
    public void Set(MemoryRow row)
    {
        // A plain null would become an empty ReadOnlyMemory, through the implicit conversion from an array.
        _encoded = row.Lookup == MemoryLookup.Found ? row.Value : default(ReadOnlyMemory<byte>?);
        LookupResult = row.Lookup;
    }

    /// <summary>Sets the row from a disk read.</summary>
    public void Set(FetchedRow row) =>
        (LookupResult, _encoded, _record) = (row.Value is null ? MemoryLookup.Absent : MemoryLookup.Found, row.Value, null);

    /// <summary>Copies the row's state from the previous round.</summary>
    public void Set(RoundRow earlier)
    {
        Invariant.Assert(earlier.IsLoaded);
        (_encoded, _record, LookupResult) = (earlier._encoded, earlier._record, earlier.LookupResult);
    }

    /// <summary>Sets the row to a decoded record, or marks it absent.</summary>
    public void Set(Record? record)
    {
        (LookupResult, _encoded) = (record is null ? MemoryLookup.Absent : MemoryLookup.Found, null);
        _record = record;
    }
}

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
internal sealed class CommitRound(bool keepsLeaves = false, bool keepsKeys = false)
{
    /// <summary>A round stops accepting writes once its rows and batch reach this size.</summary>
    private const int LimitBytes = 4 * 1024 * 1024;

    private readonly Dictionary<byte[], RoundRow> _rows = new(RowKeyComparer.Instance);
    private readonly List<(object Caller, ulong Number, ReplicaReply Reply)> _writers = [];
    private readonly LeafDeltas? _leaves = keepsLeaves ? new LeafDeltas() : null;
    private readonly KeyChanges? _keys = keepsKeys ? new KeyChanges() : null;
    private readonly ArrayBufferWriter<byte> _note = new();
    private long _loadedBytes;

    public WriteBatch Batch { get; private set; } = new();

    /// <summary>The ring version that the round's first write was checked against.</summary>
    public long RingEpoch { get; set; }

    /// <summary>The number of writes whose responses wait for this commit.</summary>
    public int Writers => _writers.Count;

    /// <summary>True if there is nothing to commit and no response to send.</summary>
    public bool IsEmpty => _writers.Count == 0 && Batch.Count == 0;

    public bool IsFull => Batch.ByteSize + _loadedBytes >= LimitBytes;

    /// <summary>Returns the round's row for a key, adding it on first use. All writes to the key share the same object.</summary>
    /// <param name="rowKey">The row key.</param>
    /// <param name="before">The round that is being committed, if any.</param>
    /// <param name="isNew">True if neither round has the row, so that it must be looked up in the store.</param>
    public RoundRow GetOrAddRow(byte[] rowKey, CommitRound? before, out bool isNew)
    {
        ref var row = ref CollectionsMarshal.GetValueRefOrAddDefault(_rows, rowKey, out var isKnown);
        isNew = !isKnown;
        if (isKnown) return row!;
        row = new RoundRow(rowKey);
        if (before is null || !before._rows.TryGetValue(rowKey, out var earlier) || !earlier.IsLoaded) return row;
        row.Set(earlier);
        isNew = false;
        return row;
    }

    /// <summary>Sets a row from an in-memory lookup and counts its bytes toward the round's limit.</summary>
    public void Load(RoundRow row, MemoryRow found)
    {
        _loadedBytes += found.Value.Length;
        row.Set(found);
    }

    /// <summary>
    /// Replaces a row's record. Every change to a record must go through this method, its overload or <see cref="Remove"/>, so that the
    /// Merkle tree and the key index stay in sync.
    /// </summary>
    public void Replace(RoundRow row, Record record, ReadOnlySpan<byte> encoded)
    {
        Invariant.Assert(row.IsLoaded);
        Batch.Put(row.Key, encoded);
        var before = DigestOf(row);
        row.Set(record);
        NoteChange(row, before);
    }

    /// <summary>Replaces a row's record without decoding the new one.</summary>
    public void Replace(RoundRow row, ReadOnlyMemory<byte> encoded)
    {
        Invariant.Assert(row.IsLoaded);
        Batch.Put(row.Key, encoded.Span);
        var before = DigestOf(row);
        row.Set(encoded);
        NoteChange(row, before);
    }

    /// <summary>Removes a row's record.</summary>
    public void Remove(RoundRow row)
    {
        Invariant.Assert(row.LookupResult == MemoryLookup.Found);
        Batch.Delete(row.Key);
        var before = DigestOf(row);
        row.Set((Record?)null);
        NoteChange(row, before);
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
    public void ReplyAfterCommit(in PendingWrite write, ReplicaReply reply) => ReplyAfterCommit(write.Caller, write.Work.Number, reply);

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
        _rows.Clear();
        _loadedBytes = 0;
        _leaves?.Clear();
        _keys?.Clear();

        // Do not retain a buffer that one huge record has inflated.
        if (Batch.ByteSize > LimitBytes) Batch = new WriteBatch();
        else Batch.Clear();
    }

    private RowDigest DigestOf(RoundRow row) => new(_leaves is null ? 0 : row.Hash, _keys is not null && row.IsIndexed);

    private void NoteChange(RoundRow row, RowDigest before)
    {
        var after = DigestOf(row);
        _leaves?.Add(row.Key, before.Hash, after.Hash);
        if (before.IsIndexed != after.IsIndexed) _keys?.Add(row.Key.AsSpan(RowKey.TokenBytes), after.IsIndexed);
    }

    /// <summary>What the Merkle tree and the key index know about a row.</summary>
    private readonly record struct RowDigest(ulong Hash, bool IsIndexed);
}
