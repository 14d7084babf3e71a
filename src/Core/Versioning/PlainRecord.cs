using System.IO.Hashing;
using System.Runtime.CompilerServices;
using System.Text.Unicode;

namespace AkkaKv.Protocol;

/// <summary>
/// A view of an encoded record that has one version, whose writer had seen everything else in the vector. Nearly all records are plain, and
/// the request path replaces, compares and returns them without decoding them into a <see cref="Record"/>.
/// </summary>
internal ref struct PlainRecord
{
    /// <summary>Records with more vector entries than this must be decoded.</summary>
    public const int EntryLimit = 8;

    private const int GuidBytes = 16;

    private ReadOnlySpan<byte> _writeSource;
    private ulong _writeNumber;
    private int _writer;

    /// <summary>The version vector.</summary>
    public ReadOnlySpan<VectorEntry> Entries { get; private set; }

    /// <summary>The dot of the record's version.</summary>
    public readonly Dot Dot => new(Entries[_writer].Actor, Entries[_writer].Counter);

    public readonly WriteId WriteId => new(new Guid(_writeSource), _writeNumber, IsRetry);

    /// <summary>True if the version was written by a retry.</summary>
    public bool IsRetry { get; private set; }

    public HybridTimestamp Timestamp { get; private set; }

    /// <inheritdoc cref="Sibling.ExpiresAtUnixMilliseconds"/>
    public long? ExpiresAtUnixMilliseconds { get; private set; }

    /// <summary>Valid UTF-8.</summary>
    public ReadOnlySpan<byte> ContentType { get; private set; }

    public bool IsTombstone { get; private set; }

    public ReadOnlySpan<byte> Value { get; private set; }

    /// <summary>Reads a record. Returns false if it is not plain, or is invalid, which <see cref="RecordCodec.Decode"/> reports.</summary>
    /// <param name="bytes">The encoded record.</param>
    /// <param name="buffer">Memory for the vector, usually an <see cref="EntryBuffer"/>.</param>
    /// <param name="record">The result.</param>
    public static bool TryRead(ReadOnlySpan<byte> bytes, Span<VectorEntry> buffer, out PlainRecord record)
    {
        record = default;
        var reader = new CanonicalReader(bytes);
        var count = 0;
        for (; reader.TryTag(Wire.Record.VectorFieldNumber, WireType.Bytes); count++)
        {
            if (count == buffer.Length || !TryReadEntry(reader.Bytes(), out buffer[count])) return false;
            if (count > 0 && buffer[count - 1].Actor >= buffer[count].Actor) return false;
        }

        record.Entries = buffer[..count];
        var version = reader.Bytes(Wire.Record.SiblingsFieldNumber);
        return reader.IsComplete && record.TryReadVersion(version);
    }

    /// <summary>The highest counter seen of an actor; 0 if none.</summary>
    public readonly ulong CounterOf(VersionActor actor)
    {
        foreach (var entry in Entries)
        {
            if (entry.Actor == actor) return entry.Counter;
        }

        return 0;
    }

    /// <summary>
    /// True if merging the two records would yield exactly this one: its vector descends from the other's, the other has not seen its
    /// version, and the other's version was not written by a retry.
    /// </summary>
    public readonly bool Supersedes(scoped in PlainRecord held)
    {
        foreach (var entry in held.Entries)
        {
            if (CounterOf(entry.Actor) < entry.Counter) return false;
        }

        return !held.IsRetry && Dot.Counter > held.CounterOf(Dot.Actor);
    }

    /// <inheritdoc cref="Record.Hash"/>
    public readonly ulong Hash(ReadOnlySpan<byte> key) => HashOf(key, Entries, Dot, ExpiresAtUnixMilliseconds);

    /// <summary>The <see cref="Record.Hash"/> of any plain record with a vector, a dot and an expiry time.</summary>
    public static ulong HashOf(ReadOnlySpan<byte> key, ReadOnlySpan<VectorEntry> entries, Dot dot, long? expiresAt)
    {
        var length = RecordHasher.HashedBytes(key.Length, entries.Length, siblings: 1, copies: 0);
        var buffer = length <= 128 ? stackalloc byte[128] : length <= 2048 ? stackalloc byte[length] : new byte[length];
        var rest = RecordHasher.BeginHashed(buffer, key, entries.Length, siblings: 1);
        foreach (var (actor, counter) in entries) RecordHasher.WriteDot(ref rest, actor, counter);
        RecordHasher.WriteSibling(ref rest, dot.Actor, dot.Counter, expiresAt);
        return XxHash3.HashToUInt64(buffer[..length]);
    }

    /// <inheritdoc cref="Record.VersionsHash"/>
    public readonly ulong VersionsHash() => RecordHasher.VersionsHash(Dot);

    private static bool TryReadEntry(ReadOnlySpan<byte> bytes, out VectorEntry entry)
    {
        var reader = new CanonicalReader(bytes);
        var replica = new ReplicaId(reader.Fixed64(Wire.VectorEntry.ReplicaFieldNumber));
        var epoch = (uint)reader.Number(Wire.VectorEntry.EpochFieldNumber);
        entry = new VectorEntry(new VersionActor(replica, epoch), reader.Number(Wire.VectorEntry.CounterFieldNumber));
        return reader.IsComplete && entry.Counter != 0;
    }

    /// <summary>An explicit past and a dropped value are not read, so they leave the reader incomplete.</summary>
    private bool TryReadVersion(ReadOnlySpan<byte> bytes)
    {
        var reader = new CanonicalReader(bytes);
        var writer = reader.Number(Wire.Sibling.ActorFieldNumber);
        var counter = reader.Number(Wire.Sibling.CounterFieldNumber);
        var id = new CanonicalReader(reader.Bytes(Wire.Sibling.WriteIdFieldNumber));
        _writeSource = id.Bytes(Wire.WriteId.SourceFieldNumber);
        _writeNumber = id.Number(Wire.WriteId.NumberFieldNumber);
        IsRetry = id.Number(Wire.WriteId.IsRetryFieldNumber) != 0;
        Timestamp = new HybridTimestamp(reader.Fixed64(Wire.Sibling.TimestampFieldNumber));
        if (reader.TryTag(Wire.Sibling.ExpiresAtFieldNumber, WireType.Varint)) ExpiresAtUnixMilliseconds = (long)reader.Varint();
        ContentType = reader.Bytes(Wire.Sibling.ContentTypeFieldNumber);
        IsTombstone = reader.Number(Wire.Sibling.IsTombstoneFieldNumber) != 0;
        Value = reader.Bytes(Wire.Sibling.ValueFieldNumber);
        _writer = (int)writer;
        return reader.IsComplete && id.IsComplete && _writeSource.Length == GuidBytes
            && writer < (ulong)Entries.Length && counter == Entries[_writer].Counter
            && (ContentType.IsEmpty || Utf8.IsValid(ContentType));
    }

    /// <summary>Stack memory for the vector of a plain record.</summary>
    [InlineArray(EntryLimit)]
    public struct EntryBuffer
    {
        private VectorEntry _first;
    }
}

/// <summary>The contents of a new version, apart from its place in a version vector.</summary>
internal readonly record struct VersionContent(
    WriteId WriteId, HybridTimestamp Timestamp, long? ExpiresAtUnixMilliseconds, string ContentType, bool IsTombstone,
    ReadOnlyMemory<byte> Value);
