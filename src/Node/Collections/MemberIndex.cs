using System.Buffers.Binary;
using System.IO.Hashing;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The entries that map the members of a set, sorted set or hash to their data. They come last in the tree.</summary>
/// <remarks>They are ordered by a 48-bit hash of the member, which keeps branches small and serves as the cursor of a scan.</remarks>
internal readonly struct MemberIndex(StoredCollection collection)
{
    private const byte Section = 1;
    private const int PrefixBytes = 7;
    private const ulong HashLimit = 1UL << 48;

    public StoredCollection Collection => collection;

    public long Count => collection.Count;

    /// <summary>The position of the first entry.</summary>
    public long Start => Tree.Count - Count;

    private PagedTree Tree => collection.Tree;

    public static byte[] KeyOf(ReadOnlyMemory<byte> member) => KeyOf(XxHash3.HashToUInt64(member.Span) % HashLimit, member.Span);

    /// <summary>Replaces the key of a stored entry with its member.</summary>
    public static TreeEntry Decode(TreeEntry entry) => entry with { Key = entry.Key[PrefixBytes..] };

    /// <summary>Fills an empty collection, whose tree is then built once.</summary>
    public static void Fill(StoredCollection empty, IEnumerable<TreeEntry> entries)
    {
        Invariant.Assert(empty.Tree.Count == 0);
        empty.Tree.Insert(0, [.. entries.OrderBy(entry => entry.Key, KeyComparer.Instance)]);
    }

    public void Prefetch(IEnumerable<ReadOnlyMemory<byte>> members) => Tree.Prefetch(members.Select(KeyOf));

    public ReadOnlyMemory<byte>? Get(ReadOnlyMemory<byte> member) => Tree.Get(KeyOf(member));

    public bool Contains(ReadOnlyMemory<byte> member) => Get(member) is not null;

    /// <summary>Adds a member to a set. Returns false if it was there.</summary>
    public bool Add(ReadOnlyMemory<byte> member)
    {
        if (Contains(member)) return false;
        collection.CheckElementSize(member.Length);
        Set(member, default);
        return true;
    }

    public void Set(ReadOnlyMemory<byte> member, ReadOnlyMemory<byte> data) => Tree.Set(KeyOf(member), data);

    public bool Remove(ReadOnlyMemory<byte> member) => Tree.Remove(KeyOf(member));

    /// <summary>All members with their data.</summary>
    public List<TreeEntry> ReadAll() => Tree.Range(Start, Count).ConvertAll(Decode);

    /// <param name="indexes">Numbers below <see cref="Count"/>.</param>
    public List<TreeEntry> At(IEnumerable<long> indexes)
    {
        var start = Start;
        return Tree.At(indexes.Select(index => start + index)).ConvertAll(Decode);
    }

    /// <summary>Reads members from a cursor on, and returns the next cursor, or 0 at the end.</summary>
    /// <param name="cursor">0 for the start.</param>
    /// <param name="count">About how many members to read.</param>
    /// <param name="bytes">About how many bytes to read, if that is less.</param>
    public (List<TreeEntry> Members, ulong Next) Scan(ulong cursor, long count, int bytes)
    {
        if (cursor >= HashLimit) return ([], 0);
        var start = Tree.RankOf(KeyOf(cursor, default));
        var end = Math.Min(start + Math.Min(count, Count), Tree.EndWithin(start, bytes));
        if (end <= start) return ([], 0);

        // Members with the same hash must be in the same step.
        var next = HashOf(Tree[end - 1].Key.Span) + 1;
        end = next == HashLimit ? Tree.Count : Tree.RankOf(KeyOf(next, default));
        return (Tree.Range(start, end - start).ConvertAll(Decode), end == Tree.Count ? 0 : next);
    }

    private static byte[] KeyOf(ulong hash, ReadOnlySpan<byte> member)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, hash);
        return [Section, .. bytes[2..], .. member];
    }

    private static ulong HashOf(ReadOnlySpan<byte> key) => BinaryPrimitives.ReadUInt64BigEndian([0, 0, .. key[1..PrefixBytes]]);
}
