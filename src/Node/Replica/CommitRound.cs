using System.Runtime.InteropServices;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>A row that writes of a round have looked up.</summary>
/// <param name="key">The row key.</param>
internal sealed class RoundRow(byte[] key)
{
    private ReadOnlyMemory<byte>? _encoded;
    private Record? _record;

    public byte[] Key { get; } = key;

    /// <summary>Where the row is; null until it has been looked up.</summary>
    public MemoryLookup? Place { get; private set; }

    /// <summary>
    /// The record, as the store or this round has it; null for none. REQUIRES: the row is known not to be on disk. Throws
    /// <see cref="InvalidDataException"/> if the store's row is no record.
    /// </summary>
    public Record? Record => _record ??= _encoded is { } bytes ? RecordCodec.Decode(bytes) : null;

    /// <summary>The record's hash; 0 for none.</summary>
    public ulong Hash => _encoded is { } bytes ? RecordHashReader.Hash(bytes, Key.AsSpan(RowKey.TokenBytes)) : _record?.Hash(Key.AsSpan(RowKey.TokenBytes)) ?? 0;

    /// <summary>True if the record is here in its encoded form, or there is none.</summary>
    public bool IsEncoded(out ReadOnlyMemory<byte>? bytes)
    {
        bytes = _encoded;
        return _encoded is not null || _record is null;
    }

    /// <summary>The encoded record; null for none.</summary>
    public ReadOnlyMemory<byte>? Encoded => IsEncoded(out var bytes) ? bytes : RecordCodec.Encode(_record!);

    /// <summary>True if owners of a strong key have written the record. Such records are always here in their encoded form.</summary>
    public bool IsRegister => _encoded is { } bytes && RegisterCodec.IsRegister(bytes);

    /// <summary>Sets the row to an encoded record.</summary>
    public void Is(ReadOnlyMemory<byte> encoded) => (Place, _encoded, _record) = (MemoryLookup.Found, encoded, null);

    /// <summary>Sets the row to what the store has in memory. The record is decoded only when it is asked for.</summary>
    public void Is(MemoryRow row)
    {
        // A plain null would become an empty memory, because a null array converts to one.
        _encoded = row.Lookup == MemoryLookup.Found ? row.Value : default(ReadOnlyMemory<byte>?);
        Place = row.Lookup;
    }

    /// <summary>Sets the row to what was read from disk.</summary>
    public void Is(FetchedRow row) => (Place, _encoded, _record) = (row.Value is null ? MemoryLookup.Absent : MemoryLookup.Found, row.Value, null);

    /// <summary>Sets the row to what it is in another round. REQUIRES: its <see cref="Place"/> there is known.</summary>
    public void Is(RoundRow earlier) => (_encoded, _record, Place) = (earlier._encoded, earlier._record, earlier.Place);

    /// <summary>Sets the row to a record, or to none.</summary>
    public void Is(Record? record)
    {
        (Place, _encoded) = (record is null ? MemoryLookup.Absent : MemoryLookup.Found, null);
        _record = record;
    }
}

/// <summary>
/// One commit of a store: the rows that its writes have looked up, the batch that the writes make, and the answers to send when the batch is synced.
/// </summary>
/// <remarks>
/// Each row is looked up once in a round, and later writes to it see the effect of earlier ones before that is durable. A store has two rounds:
/// one takes writes while the other is committed. Then they change places and keep their memory.
/// </remarks>
/// <param name="keepsLeaves">True if each batch also carries its changes of the store's hash tree.</param>
internal sealed class CommitRound(bool keepsLeaves = false)
{
    /// <summary>A round whose rows and batch have reached this size takes no more writes.</summary>
    private const int LimitBytes = 4 * 1024 * 1024;

    private readonly Dictionary<byte[], RoundRow> _rows = new(RowKeyComparer.Instance);
    private readonly List<(object Caller, ulong Number, ReplicaReply Reply)> _writers = [];
    private readonly LeafDeltas? _leaves = keepsLeaves ? new LeafDeltas() : null;
    private long _metBytes;

    public WriteBatch Batch { get; private set; } = new();

    /// <summary>The epoch of the ring under which the first write of the round was checked.</summary>
    public long RingEpoch { get; set; }

    /// <summary>Writes that are answered with the commit.</summary>
    public int Writers => _writers.Count;

    /// <summary>True if there is nothing to commit and no write to answer.</summary>
    public bool IsEmpty => _writers.Count == 0 && Batch.Count == 0;

    public bool IsFull => Batch.ByteSize + _metBytes >= LimitBytes;

    /// <summary>The row of a key, the same object for every write of the round.</summary>
    /// <param name="rowKey">The row key.</param>
    /// <param name="before">The round that is being committed; null for none.</param>
    /// <param name="isNew">True if neither round has the row, so that it must be looked up in the store.</param>
    public RoundRow Meet(byte[] rowKey, CommitRound? before, out bool isNew)
    {
        ref var row = ref CollectionsMarshal.GetValueRefOrAddDefault(_rows, rowKey, out var isKnown);
        isNew = !isKnown;
        if (isKnown) return row!;
        row = new RoundRow(rowKey);
        if (before is null || !before._rows.TryGetValue(rowKey, out var earlier) || earlier.Place is null or MemoryLookup.OnDisk) return row;
        row.Is(earlier);
        isNew = false;
        return row;
    }

    /// <summary>Sets a row to what the store has in memory, and counts its bytes.</summary>
    public void Met(RoundRow row, MemoryRow found)
    {
        _metBytes += found.Value.Length;
        row.Is(found);
    }

    /// <summary>
    /// Replaces the record of a row. Every change of a row passes through this method, its overload or <see cref="Remove"/>, so that the hash tree sees it.
    /// </summary>
    public void Replace(RoundRow row, Record record, ReadOnlySpan<byte> encoded)
    {
        Batch.Put(row.Key, encoded);
        var before = HashOf(row);
        row.Is(record);
        NoteChange(row, before);
    }

    /// <summary>Replaces the record of a row by one that is not decoded.</summary>
    public void Replace(RoundRow row, ReadOnlyMemory<byte> encoded)
    {
        Batch.Put(row.Key, encoded.Span);
        var before = HashOf(row);
        row.Is(encoded);
        NoteChange(row, before);
    }

    /// <summary>Removes the record of a row. REQUIRES: it has one.</summary>
    public void Remove(RoundRow row)
    {
        Batch.Delete(row.Key);
        var before = HashOf(row);
        row.Is((Record?)null);
        NoteChange(row, before);
    }

    /// <summary>Answers a write when the round is committed.</summary>
    public void AnswerLater(in PendingWrite write, ReplicaReply reply) => AnswerLater(write.Caller, write.Work.Number, reply);

    /// <inheritdoc cref="AnswerLater(in PendingWrite, ReplicaReply)"/>
    public void AnswerLater(object caller, ulong number, ReplicaReply reply) => _writers.Add((caller, number, reply));

    /// <summary>Sends the answers, or the refusal to all if the commit failed, and empties the round.</summary>
    public void End(IStorePort port, ReplicaRefusal? refusal)
    {
        foreach (var (caller, number, reply) in _writers) port.Answer(caller, new Answer(number, refusal ?? reply));
        Clear();
    }

    /// <summary>Empties the round.</summary>
    public void Clear()
    {
        _writers.Clear();
        _rows.Clear();
        _metBytes = 0;
        _leaves?.Clear();

        // Do not keep a buffer that one huge record has made large.
        if (Batch.ByteSize > LimitBytes) Batch = new WriteBatch();
        else Batch.Clear();
    }

    private ulong HashOf(RoundRow row) => _leaves is null ? 0 : row.Hash;

    private void NoteChange(RoundRow row, ulong before)
    {
        if (_leaves is null) return;
        _leaves.Add(row.Key, before, row.Hash);
        Batch.Note = _leaves.Note;
    }
}
