using System.Buffers;
using System.Buffers.Binary;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The change that the replacement of a record makes to the Merkle tree.</summary>
/// <param name="Token">The record's token, of which only the leading bits need be exact.</param>
/// <param name="Hash">The XOR of the record's old and new hashes.</param>
/// <param name="SelectsSubleaf">False if the exact bits are only enough to select the leaf.</param>
internal readonly record struct LeafDelta(Token Token, ulong Hash, bool SelectsSubleaf = true);

/// <summary>
/// The changes that a write batch makes to the Merkle tree's leaves. They are written to the commit log as the batch's note, so that log
/// replay can update the leaves without reading old rows.
/// </summary>
/// <remarks>
/// A note consists of a version byte and then, for each changed record, a <em>slice</em> (the leading bits of its token, big-endian) and
/// the XOR of its old and new hashes (8 bytes, little-endian). Not thread-safe. One instance is reused across batches.
/// </remarks>
internal sealed class LeafDeltas
{
    /// <summary>The length of a slice that also selects a subleaf.</summary>
    public const int LongSliceBits = 32;

    /// <summary>A slice has <see cref="LeafShape.SliceBits"/> bits, in 3 bytes. It is only read.</summary>
    private const byte ShortVersion = 1;

    /// <summary>A slice has <see cref="LongSliceBits"/> bits. The byte 2 would begin a <see cref="StoreNote"/>.</summary>
    private const byte LongVersion = 3;

    private readonly ArrayBufferWriter<byte> _note = new();

    /// <summary>
    /// The note of all changes since the last <see cref="Clear"/>; empty if there were none. It is valid until the next
    /// <see cref="Clear"/>.
    /// </summary>
    public ReadOnlyMemory<byte> Note => _note.WrittenMemory;

    /// <summary>Adds the replacement of a record.</summary>
    /// <param name="rowKey">The record's row key.</param>
    /// <param name="before">The hash of the old record (<see cref="Record.Hash"/>); 0 if there was none.</param>
    /// <param name="after">The hash of the new record; 0 if it was removed.</param>
    public void Add(ReadOnlySpan<byte> rowKey, ulong before, ulong after)
    {
        var delta = before ^ after;
        if (delta == 0) return;
        if (_note.WrittenCount == 0) _note.Write([LongVersion]);
        var (sliceBits, sliceBytes) = SliceOf(LongVersion);
        var entry = _note.GetSpan(sliceBytes + sizeof(ulong));
        BinaryPrimitives.WriteUInt32BigEndian(entry, (uint)(RowKey.TokenOf(rowKey).Value >> (64 - sliceBits)));
        BinaryPrimitives.WriteUInt64LittleEndian(entry[sliceBytes..], delta);
        _note.Advance(sliceBytes + sizeof(ulong));
    }

    /// <summary>Starts the note of the next batch.</summary>
    public void Clear() => _note.ResetWrittenCount();

    /// <summary>Reads a note. Returns false, and no deltas, if its format is unknown.</summary>
    public static bool TryRead(ReadOnlySpan<byte> note, List<LeafDelta> deltas)
    {
        deltas.Clear();
        if (note.IsEmpty) return true;
        var version = note[0];
        var (sliceBits, sliceBytes) = SliceOf(version);
        var entryBytes = sliceBytes + sizeof(ulong);
        if (version is not (ShortVersion or LongVersion) || (note.Length - 1) % entryBytes != 0) return false;
        for (var rest = note[1..]; !rest.IsEmpty; rest = rest[entryBytes..])
        {
            ulong slice = BinaryPrimitives.ReadUInt32BigEndian(rest) >> (32 - 8 * sliceBytes);
            if (slice >> sliceBits != 0)
            {
                deltas.Clear();
                return false;
            }

            var hash = BinaryPrimitives.ReadUInt64LittleEndian(rest[sliceBytes..]);
            deltas.Add(new LeafDelta(new Token(slice << (64 - sliceBits)), hash, SelectsSubleaf: version == LongVersion));
        }

        return true;
    }

    private static (int Bits, int Bytes) SliceOf(byte version) => version == LongVersion ? (LongSliceBits, 4) : (LeafShape.SliceBits, 3);
}
