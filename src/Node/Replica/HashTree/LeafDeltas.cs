using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The changes that a write batch makes to the Merkle tree's leaves. They are written to the commit log as the batch's note, so that log
/// replay can update the leaves without reading old rows.
/// </summary>
/// <remarks>
/// A note consists of the byte <see cref="Version"/> and then, for each changed record, the first <see cref="LeafShape.SliceBits"/> bits of
/// its token (3 bytes, big-endian) and the XOR of its old and new hashes (8 bytes, little-endian). Not thread-safe. One instance is reused
/// across batches.
/// </remarks>
internal sealed class LeafDeltas
{
    private const byte Version = 1;
    private const int EntryBytes = 11;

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
        if (_note.WrittenCount == 0) _note.Write([Version]);
        var entry = _note.GetSpan(EntryBytes);
        var slice = (uint)(RowKey.TokenOf(rowKey).Value >> (64 - LeafShape.SliceBits));
        entry[0] = (byte)(slice >> 16);
        entry[1] = (byte)(slice >> 8);
        entry[2] = (byte)slice;
        BinaryPrimitives.WriteUInt64LittleEndian(entry[3..], delta);
        _note.Advance(EntryBytes);
    }

    /// <summary>Starts the note of the next batch.</summary>
    public void Clear() => _note.ResetWrittenCount();

    /// <summary>Reads a note. Returns false, and no deltas, if its format is unknown.</summary>
    public static bool TryRead(ReadOnlySpan<byte> note, List<(uint Slice, ulong Delta)> deltas)
    {
        deltas.Clear();
        if (note.IsEmpty) return true;
        if (note[0] != Version || (note.Length - 1) % EntryBytes != 0) return false;
        CollectionsMarshal.SetCount(deltas, (note.Length - 1) / EntryBytes);
        var target = CollectionsMarshal.AsSpan(deltas);
        var at = 1;
        foreach (ref var delta in target)
        {
            var slice = (uint)(note[at] << 16 | note[at + 1] << 8 | note[at + 2]);
            if (slice >> LeafShape.SliceBits != 0)
            {
                deltas.Clear();
                return false;
            }

            delta = (slice, BinaryPrimitives.ReadUInt64LittleEndian(note[(at + 3)..]));
            at += EntryBytes;
        }

        return true;
    }
}
