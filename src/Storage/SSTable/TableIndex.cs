using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace AkkaKv.Storage;

/// <summary>
/// A table's cached index: each data block's location and separator. The separator is the shortest prefix of the block's first key that is
/// greater than every earlier key, so a key can only be in the last block whose separator is not greater than it.
/// </summary>
/// <remarks>
/// All separators except the first, which is empty, share a common prefix. The next seven bytes of each form its <i>head</i>, and any
/// further bytes its <i>tail</i>. Keys that start with a hash rarely need tails, and the index then takes 12 bytes per block.
/// <code>
/// u64 per block       the head, zero-padded, then the length after the common prefix, capped at 8; ordered like the separators
/// u32 per block + 1   the low bits of each block's offset, and of the end of the last block
/// i32 per block       the end of each tail; omitted if there are no tails
/// bytes               the tails
/// </code>
/// </remarks>
internal sealed class TableIndex : MetadataEntry
{
    private const int HeadBytes = 7;

    /// <summary>A lookup can do without a filter, but not without the index, so an index stays cached longer.</summary>
    private const int Weight = 3;

    private readonly byte[] _common;

    /// <summary>The blocks at which the offset passes a multiple of 4 GiB.</summary>
    private readonly int[] _overflows;

    private TableIndex(ReadOnlySpan<byte> arrays, int count, byte[] common, int[] overflows, Tails? tails, TableCache owner)
        : base(checked(arrays.Length + (tails is null ? 0 : (count * sizeof(int)) + tails.Bytes.WrittenCount)), Weight, owner)
    {
        (Count, _common, _overflows) = (count, common, overflows);
        arrays.CopyTo(Bytes);
        if (tails is null)
            return;

        tails.Ends.CopyTo(TailEnds);
        tails.Bytes.WrittenSpan.CopyTo(TailBytes);
    }

    public int Count { get; }

    private ReadOnlySpan<ulong> Heads => HeadsIn(Bytes, Count);

    private ReadOnlySpan<uint> Offsets => OffsetsIn(Bytes, Count);

    private Span<int> TailEnds => MemoryMarshal.Cast<byte, int>(Bytes.Slice(ArrayBytes(Count), Count * sizeof(int)));

    private Span<byte> TailBytes => Bytes[(ArrayBytes(Count) + (Count * sizeof(int)))..];

    public BlockHandle this[int block]
    {
        get
        {
            var offsets = Offsets;
            long offset = offsets[block];
            foreach (var overflow in _overflows)
                offset += overflow <= block ? 1L << 32 : 0;
            return new BlockHandle(offset, (int)(offsets[block + 1] - offsets[block]) - BlockIO.TrailerBytes);
        }
    }

    /// <summary>Writes an entry of an index block.</summary>
    public static void Add(BlockBuilder index, ReadOnlySpan<byte> separator, BlockHandle block)
    {
        Span<byte> payload = stackalloc byte[2 * Varint.MaxBytes];
        var length = Varint.Write(payload, (ulong)block.Offset);
        length += Varint.Write(payload[length..], (ulong)block.Length);
        index.Add(separator, payload[..length]);
    }

    /// <param name="index">The index block.</param>
    /// <param name="fileBytes">The size of the table's file.</param>
    /// <param name="owner">The store that the memory is charged to.</param>
    /// <exception cref="CorruptionException">The block is malformed, or the data blocks are not contiguous.</exception>
    public static TableIndex Parse(Block index, long fileBytes, TableCache owner)
    {
        var scratch = default(PooledArray);
        try
        {
            // Every entry is a restart point.
            var count = index.RestartCount;
            return Parse(index, fileBytes, count, scratch.Reserve(ArrayBytes(count)), owner);
        }
        catch (InvalidDataException error)
        {
            throw index.Malformed(error.Message);
        }
        finally
        {
            scratch.Return();
        }
    }

    /// <summary>The only block that can contain the key, or 0 if the key precedes all blocks.</summary>
    public int Find(ReadOnlySpan<byte> key)
    {
        if (!key.StartsWith(_common))
            return key.SequenceCompareTo(_common) < 0 ? 0 : Count - 1;

        var rest = key[_common.Length..];
        var head = HeadOf(rest);
        var heads = Heads;
        var (low, high) = (0, Count);
        while (high - low > 1)
        {
            var middle = (low + high) / 2;
            var other = heads[middle];
            if (other < head || (other == head && (rest.Length <= HeadBytes || Tail(middle).SequenceCompareTo(rest[HeadBytes..]) <= 0)))
                low = middle;
            else
                high = middle;
        }

        return low;
    }

    /// <summary>A block's separator: a lower bound for its keys that exceeds all earlier keys. Empty for the first block.</summary>
    public byte[] Start(int block)
    {
        if (block == 0)
            return [];

        Span<byte> head = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(head, Heads[block]);
        return head[^1] <= HeadBytes ? [.. _common, .. head[..head[^1]]] : [.. _common, .. head[..HeadBytes], .. Tail(block)];
    }

    private static TableIndex Parse(Block index, long fileBytes, int count, Span<byte> arrays, TableCache owner)
    {
        var cursor = new BlockCursor();
        var common = CommonPrefix(cursor, index);
        var heads = HeadsIn(arrays, count);
        var offsets = OffsetsIn(arrays, count);
        var overflows = new List<int>();
        Tails? tails = null;
        var (block, end) = (0, 0L);
        for (cursor.Load(index); cursor.IsValid && block < count; cursor.MoveNext(), block++)
        {
            if (block > 0 && !cursor.Key.StartsWith(common))
                throw new InvalidDataException("the index is not sorted");
            var rest = block == 0 ? [] : cursor.Key[common.Length..];
            heads[block] = HeadOf(rest);
            if (rest.Length > HeadBytes)
                (tails ??= new Tails(count)).Bytes.Write(rest[HeadBytes..]);
            if (tails is not null)
                tails.Ends[block] = tails.Bytes.WrittenCount;

            var position = 0;
            var offset = Varint.Read(cursor.Payload, ref position);
            var length = Varint.Read(cursor.Payload, ref position);
            if (offset != (ulong)end || length > (ulong)(Array.MaxLength - BlockIO.TrailerBytes))
                throw new InvalidDataException("a data block does not start where the previous one ends");
            offsets[block] = (uint)end;
            if (end >> 32 > overflows.Count)
                overflows.Add(block);
            end += (long)length + BlockIO.TrailerBytes;
        }

        if (cursor.IsValid || block != count || count == 0)
            throw new InvalidDataException("the index does not have one restart point for each data block");
        if (end > fileBytes)
            throw new InvalidDataException("a data block lies outside the file");
        offsets[count] = (uint)end;
        return new TableIndex(arrays, count, common, [.. overflows], tails, owner);
    }

    /// <summary>The separators are sorted, so the second and the last determine the common prefix.</summary>
    private static byte[] CommonPrefix(BlockCursor cursor, Block index)
    {
        cursor.Load(index);
        cursor.MoveNext();
        if (!cursor.IsValid)
            return [];

        var second = cursor.Key.ToArray();
        cursor.SeekBefore([]);
        return second[..cursor.Key.CommonPrefixLength(second)];
    }

    private static ulong HeadOf(ReadOnlySpan<byte> rest)
    {
        if (rest.Length > HeadBytes)
            return (BinaryPrimitives.ReadUInt64BigEndian(rest) & ~0xFFul) | (HeadBytes + 1);

        var head = (ulong)rest.Length;
        for (var i = 0; i < rest.Length; i++)
            head |= (ulong)rest[i] << (8 * (HeadBytes - i));
        return head;
    }

    private static int ArrayBytes(int count) => checked((count * (sizeof(ulong) + sizeof(uint))) + sizeof(uint));

    private static Span<ulong> HeadsIn(Span<byte> arrays, int count) => MemoryMarshal.Cast<byte, ulong>(arrays[..(count * sizeof(ulong))]);

    private static Span<uint> OffsetsIn(Span<byte> arrays, int count) =>
        MemoryMarshal.Cast<byte, uint>(arrays[(count * sizeof(ulong))..ArrayBytes(count)]);

    /// <summary>Call only for a block that has a tail, which the first block never does.</summary>
    private ReadOnlySpan<byte> Tail(int block) => TailBytes[TailEnds[block - 1]..TailEnds[block]];

    private sealed class Tails(int count)
    {
        public int[] Ends { get; } = new int[count];

        public ArrayBufferWriter<byte> Bytes { get; } = new();
    }
}
