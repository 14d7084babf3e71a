using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// A row as the writes of one <see cref="CommitRound"/> see it, including changes that are not durable yet. The round reuses the object and
/// its buffers, so callers may keep only what <see cref="Encoded"/> and <see cref="Record"/> return.
/// </summary>
internal sealed class RoundRow
{
    private ReadOnlyMemory<byte> _encoded;

    /// <summary>True while <see cref="_encoded"/> is in the round's buffer.</summary>
    private bool _isBorrowed;
    private Record? _record;
    private RowDigest? _digest;

    public RowId Id { get; private set; }

    /// <summary>The row key, in the round's buffer.</summary>
    public ReadOnlyMemory<byte> Key { get; private set; }

    /// <summary>Whether the row is in memory, absent or possibly on disk; null until it has been looked up.</summary>
    public MemoryLookup? LookupResult { get; private set; }

    /// <summary>True if the round writes or removes the row.</summary>
    public bool IsChanged { get; private set; }

    /// <summary>True if the round changes what readers of the key may see, so that watchers must be notified.</summary>
    public bool IsPublished { get; set; }

    /// <summary>The total size of the records with siblings that the round has written to the row.</summary>
    public long SiblingBytes { get; set; }

    /// <summary>True if the row's content is known: it has been looked up and needs no disk read.</summary>
    public bool IsLoaded => LookupResult is MemoryLookup.Found or MemoryLookup.Absent;

    /// <summary>True if the key has a record.</summary>
    public bool Exists => LookupResult == MemoryLookup.Found;

    /// <summary>The encoded record, without a copy; empty if the key has none.</summary>
    public ReadOnlySpan<byte> Span => _encoded.Span;

    /// <summary>Like <see cref="Encoded"/>, but without a copy.</summary>
    public ReadOnlyMemory<byte>? Borrowed => Exists ? _encoded : default(ReadOnlyMemory<byte>?);

    /// <summary>The encoded record; null if the key has none.</summary>
    public ReadOnlyMemory<byte>? Encoded
    {
        get
        {
            Invariant.Assert(IsLoaded);
            if (_isBorrowed) (_encoded, _isBorrowed) = (_encoded.ToArray(), false);
            return Borrowed;
        }
    }

    /// <summary>The current record, decoded on first use; null if the key has none.</summary>
    /// <exception cref="InvalidDataException">The stored row is not a valid record.</exception>
    public Record? Record => _record ??= Encoded is { } bytes ? RecordCodec.Decode(bytes) : null;

    /// <exception cref="InvalidDataException">The stored row is not a valid record.</exception>
    public RowDigest Digest => _digest ??= Exists ? RowDigest.Of(_encoded, Id.Key.Span) : default;

    /// <summary>True if the record holds a strong key's consensus state.</summary>
    public bool IsRegister => Exists && RegisterCodec.IsRegister(_encoded);

    /// <summary>Makes this object stand for another row, which has not been looked up.</summary>
    public void Reset(RowId id, ReadOnlyMemory<byte> key)
    {
        (Id, Key, IsChanged, IsPublished) = (id, key, false, false);
        SiblingBytes = 0;
        Set(null, default);
    }

    /// <summary>Sets the row from an in-memory lookup.</summary>
    public void Set(MemoryRow row) => Set(row.Lookup, row.Lookup == MemoryLookup.Found ? row.Value : default);

    /// <summary>Sets the row from a disk read.</summary>
    public void Set(FetchedRow row) => Set(row.Value is null ? MemoryLookup.Absent : MemoryLookup.Found, row.Value ?? default);

    /// <summary>Copies the row's state from the previous round.</summary>
    public void Set(RoundRow earlier) => Set(earlier.LookupResult, earlier.Encoded ?? default, earlier._digest, earlier._record);

    /// <summary>Sets the row to a copy of a cached record, which is in the round's buffer.</summary>
    public void SetBorrowed(ReadOnlyMemory<byte> encoded, RowDigest digest)
    {
        Set(MemoryLookup.Found, encoded, digest);
        _isBorrowed = true;
    }

    /// <summary>Sets the row to a new record, or to none. Only the round may call this.</summary>
    public void Change(ReadOnlyMemory<byte>? encoded, RowDigest digest, Record? decoded)
    {
        Set(encoded is null ? MemoryLookup.Absent : MemoryLookup.Found, encoded ?? default, digest, decoded);
        IsChanged = true;
    }

    private void Set(MemoryLookup? lookup, ReadOnlyMemory<byte> encoded, RowDigest? digest = null, Record? record = null) =>
        (LookupResult, _encoded, _isBorrowed, _digest, _record) = (lookup, encoded, false, digest, record);
}
