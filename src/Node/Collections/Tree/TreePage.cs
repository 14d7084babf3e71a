using System.Buffers.Binary;
using System.IO.Hashing;

namespace AkkaKv.Node;

/// <summary>An entry of a tree. In a list, the key is empty.</summary>
internal readonly record struct TreeEntry(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value);

/// <summary>A page of a tree, which is searched and copied in its encoded form. Immutable.</summary>
/// <remarks>In a branch, each value is a <see cref="TreeChild"/>, and each key but the first is a lower bound of its subtree.</remarks>
internal readonly struct TreePage(ReadOnlyMemory<byte> bytes)
{
    private const int HeaderBytes = 1 + sizeof(int);

    /// <summary>A key length from this value on follows in four more bytes.</summary>
    private const byte LongKey = byte.MaxValue;

    public ReadOnlyMemory<byte> Bytes => bytes;

    public int Height => bytes.Span[0];

    public bool IsLeaf => Height == 0;

    public int Count => BinaryPrimitives.ReadInt32LittleEndian(bytes.Span[1..]);

    public ulong Checksum => XxHash3.HashToUInt64(bytes.Span);

    /// <summary>The size of the changes that a branch holds for its children.</summary>
    public int BufferBytes
    {
        get
        {
            var total = 0;
            for (var index = 0; !IsLeaf && index < Count; index++) total += new TreeChild(this, index).BufferBytes;
            return total;
        }
    }

    private int DataStart => HeaderBytes + (Count * sizeof(int));

    public TreeEntry this[int index]
    {
        get
        {
            var entry = bytes[DataStart..][OffsetOf(index)..OffsetOf(index + 1)];
            var (start, length) = entry.Span[0] == LongKey
                ? (1 + sizeof(int), BinaryPrimitives.ReadInt32LittleEndian(entry.Span[1..]))
                : (1, entry.Span[0]);
            return new TreeEntry(entry.Slice(start, length), entry[(start + length)..]);
        }
    }

    public static TreePage Of(int height, params ReadOnlySpan<TreeEntry> entries) =>
        new TreePage(new byte[] { (byte)height, 0, 0, 0, 0 }).Splice(0, 0, entries);

    /// <summary>The size of a page with only the entries from <paramref name="start"/> up to <paramref name="end"/>.</summary>
    public int BytesOf(int start, int end) => HeaderBytes + ((end - start) * sizeof(int)) + OffsetOf(end) - OffsetOf(start);

    public TreeEntry[] Entries(int start, int end)
    {
        var entries = new TreeEntry[end - start];
        for (var i = 0; i < entries.Length; i++) entries[i] = this[start + i];
        return entries;
    }

    public PageLink Link(int index) => LinkIn(bytes.Span, DataStart, index);

    /// <summary>The number of entries and the size of the leaves below the first <paramref name="end"/> links of a branch.</summary>
    public (long Entries, long Bytes) SumLinks(int end)
    {
        var page = bytes.Span;
        var (dataStart, entries, size) = (DataStart, 0L, 0L);
        for (var i = 0; i < end; i++)
        {
            var link = LinkIn(page, dataStart, i);
            (entries, size) = (entries + link.Entries, size + link.Bytes);
        }

        return (entries, size);
    }

    /// <summary>The number of entries and the size of the leaves in this subtree.</summary>
    public (long Entries, long Bytes) Measure() => IsLeaf ? (Count, bytes.Length) : SumLinks(Count);

    /// <summary>In a leaf, the first entry whose key is not lower. In a branch, the link under which the key belongs.</summary>
    public int Find(ReadOnlySpan<byte> key)
    {
        var (skipped, high) = (IsLeaf ? 0 : 1, Count);
        for (var low = skipped; low < high;)
        {
            var middle = (low + high) >>> 1;
            if (this[middle].Key.Span.SequenceCompareTo(key) < skipped) low = middle + 1;
            else high = middle;
        }

        return high - skipped;
    }

    /// <summary>The entry of a leaf with a key; null if there is none.</summary>
    public TreeEntry? EntryOf(ReadOnlySpan<byte> key)
    {
        var index = Find(key);
        return index < Count && this[index].Key.Span.SequenceEqual(key) ? this[index] : null;
    }

    /// <summary>The entry at a position, or the link that leads to it. The position becomes relative to that link.</summary>
    public int Find(ref long position)
    {
        if (IsLeaf) return (int)position;
        var page = bytes.Span;
        var (dataStart, last, index) = (DataStart, Count - 1, 0);
        for (; index < last && LinkIn(page, dataStart, index).Entries is var entries && position >= entries; index++) position -= entries;
        return index;
    }

    /// <summary>Returns a copy in which some entries are replaced.</summary>
    public TreePage Splice(int index, int removed, params ReadOnlySpan<TreeEntry> added)
    {
        var (oldCount, cut, resumed, addedBytes) = (Count, OffsetOf(index), OffsetOf(index + removed), 0);
        foreach (var entry in added) addedBytes += (entry.Key.Length < LongKey ? 1 : 5) + entry.Key.Length + entry.Value.Length;
        var (count, shift) = (oldCount - removed + added.Length, addedBytes - (resumed - cut));
        var source = bytes.Span;
        var page = GC.AllocateUninitializedArray<byte>(source.Length + shift + ((count - oldCount) * sizeof(int)));
        var data = page.AsSpan(EndSlotOf(count));

        source[..EndSlotOf(index)].CopyTo(page);
        BinaryPrimitives.WriteInt32LittleEndian(page.AsSpan(1), count);
        source.Slice(DataStart, cut).CopyTo(data);
        var (next, end) = (index, cut);
        foreach (var entry in added)
            BinaryPrimitives.WriteInt32LittleEndian(page.AsSpan(EndSlotOf(next++)), end += Write(entry, data[end..]));
        source[(DataStart + resumed)..].CopyTo(data[end..]);
        for (var i = index + removed; i < oldCount; i++)
            BinaryPrimitives.WriteInt32LittleEndian(page.AsSpan(EndSlotOf(next++)), EndIn(source, i) + shift);
        return new TreePage(page);
    }

    private static int EndSlotOf(int index) => HeaderBytes + (index * sizeof(int));

    private static int EndIn(ReadOnlySpan<byte> page, int index) => BinaryPrimitives.ReadInt32LittleEndian(page[EndSlotOf(index)..]);

    private static PageLink LinkIn(ReadOnlySpan<byte> page, int dataStart, int index) =>
        PageLink.Decode(page.Slice(dataStart + EndIn(page, index) - PageLink.EncodedBytes, PageLink.EncodedBytes));

    private static int Write(TreeEntry entry, Span<byte> target)
    {
        target[0] = (byte)Math.Min(entry.Key.Length, LongKey);
        var start = target[0] == LongKey ? 1 + sizeof(int) : 1;
        if (start > 1) BinaryPrimitives.WriteInt32LittleEndian(target[1..], entry.Key.Length);
        entry.Key.Span.CopyTo(target[start..]);
        entry.Value.Span.CopyTo(target[(start + entry.Key.Length)..]);
        return start + entry.Key.Length + entry.Value.Length;
    }

    private int OffsetOf(int index) => index == 0 ? 0 : EndIn(bytes.Span, index - 1);
}
