using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The entries of a stream's tree whose keys share a prefix.</summary>
internal readonly struct TreeSection(PagedTree tree, byte[] prefix)
{
    public TreeSection(PagedTree tree, StreamSection section, params IReadOnlyList<ReadOnlyMemory<byte>> names)
        : this(tree, [(byte)section, .. StreamCoding.Strings(names)])
    {
    }

    public long Start => tree.RankOf(prefix);

    public long End => tree.RankOf(KeyBounds.OfPrefix(prefix).Until.Span);

    public long Count => End - Start;

    public TreeEntry? Get(ReadOnlySpan<byte> name) => KeyOf(name) is var key && tree.Get(key) is { } value ? new(key, value) : null;

    public void Set(ReadOnlySpan<byte> name, ReadOnlyMemory<byte> value) => tree.Set(KeyOf(name), value);

    public bool Remove(ReadOnlySpan<byte> name) => tree.Remove(KeyOf(name));

    public void Clear() => tree.RemoveRange(Start, Count);

    public List<TreeEntry> ReadAll() => tree.Range(Start, Count);

    public void Prefetch(IEnumerable<StreamId> ids)
    {
        var self = this;
        tree.Prefetch(ids.Select(id => self.KeyOf(id.Encode())));
    }

    /// <summary>The position of the first entry from an ID on.</summary>
    public long PositionOf(StreamId id) => tree.RankOf(KeyOf(id.Encode()));

    /// <summary>Reads the first or the last entries of an inclusive range of IDs, starting at that end.</summary>
    public List<TreeEntry> Range(StreamId first, StreamId last, long count, bool isReversed = false)
    {
        var (start, end) = (PositionOf(first), tree.RankOf(KeyOf([.. last.Encode(), 0])));
        count = Math.Min(count, end - start);
        var entries = tree.Range(isReversed ? end - count : start, count);
        if (isReversed) entries.Reverse();
        return entries;
    }

    private byte[] KeyOf(ReadOnlySpan<byte> name) => [.. prefix, .. name];
}
