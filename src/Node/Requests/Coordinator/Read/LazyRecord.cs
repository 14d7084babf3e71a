using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// A record that a replica returned, or none. A <see cref="PlainRecord"/> stays encoded for as long as all replicas return the same one.
/// </summary>
internal readonly struct LazyRecord
{
    private readonly Record? _decoded;

    /// <summary>For a plain record: from when a read finds no value, in Unix milliseconds.</summary>
    private readonly long _deletedAt;

    private LazyRecord(Record? decoded) => _decoded = decoded;

    private LazyRecord(ReadOnlyMemory<byte> plain, long deletedAt) => (Plain, _deletedAt) = (plain, deletedAt);

    /// <summary>The encoded record, if it is plain and has not been decoded; otherwise empty.</summary>
    public ReadOnlyMemory<byte> Plain { get; }

    public bool Exists => _decoded is not null || !Plain.IsEmpty;

    public static implicit operator LazyRecord(Record? record) => new(record);

    /// <exception cref="InvalidDataException">The bytes are not a record.</exception>
    public static LazyRecord Read(ReadOnlyMemory<byte> encoded)
    {
        var entries = default(PlainRecord.EntryBuffer);
        return PlainRecord.TryRead(encoded.Span, entries, out var plain)
            ? new LazyRecord(encoded, plain.IsTombstone ? long.MinValue : plain.ExpiresAtUnixMilliseconds ?? long.MaxValue)
            : RecordCodec.Decode(encoded);
    }

    public Record? Decode() => Plain.IsEmpty ? _decoded : RecordCodec.Decode(Plain);

    public LazyRecord Merge(in LazyRecord other) =>
        !Exists ? other : !other.Exists || HasBytesOf(other) ? this : Record.Merge(Decode()!, other.Decode()!);

    public bool IsSameAs(in LazyRecord other) => HasBytesOf(other) || Equals(Decode(), other.Decode());

    /// <summary>True if the record has seen all of these versions.</summary>
    public bool Descends(VersionVector versions) => versions.IsEmpty || Decode()?.Vector.Descends(versions) == true;

    /// <summary>True if a read at that time finds a value.</summary>
    public bool HasValueAt(DateTimeOffset now, ConflictPolicy policy) => Plain.IsEmpty
        ? _decoded?.Resolve(policy).IsDeletedAt(now) == false
        : _deletedAt == long.MaxValue || now.ToUnixTimeMilliseconds() < _deletedAt;

    private bool HasBytesOf(in LazyRecord other) => !Plain.IsEmpty && Plain.Span.SequenceEqual(other.Plain.Span);
}
