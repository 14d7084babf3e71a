using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What the Merkle tree, digest reads and the key index know about a record. The default stands for no record.</summary>
/// <param name="Hash">The record's <see cref="Record.Hash"/>.</param>
/// <param name="Lifetime">How long the record belongs in the key index.</param>
internal readonly record struct RowDigest(ulong Hash, KeyLifetime Lifetime)
{
    /// <exception cref="InvalidDataException">The bytes are not a record.</exception>
    public static RowDigest Of(ReadOnlyMemory<byte> record, ReadOnlySpan<byte> key)
    {
        var entries = default(PlainRecord.EntryBuffer);
        return PlainRecord.TryRead(record.Span, entries, out var plain)
            ? new RowDigest(plain.Hash(key), KeyLifetime.Of(plain))
            : new RowDigest(RecordHashReader.Hash(record, key), KeyLifetime.Of(RecordOutline.Of(record.Span)));
    }
}
