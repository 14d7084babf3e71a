using System.Buffers.Binary;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The entries that map the members of a set, sorted set or hash to their data. They come last in the tree.</summary>
/// <remarks>They are ordered by a 48-bit hash of the member, which keeps branches small and serves as the cursor of a scan.</remarks>
internal readonly struct MemberIndex(StoredCollection collection)
{
    private const byte Section = 1;
    private const int PrefixBytes = 7;
    private const ulong HashLimit = MemberHash.Limit;

    public StoredCollection Collection => collection;

    public long Count => collection.Count;

    private PagedTree Tree => collection.Tree;

    public static byte[] KeyOf(ReadOnlyMemory<byte> member) => KeyOf(DigestOf(member), member.Span);

    /// <summary>Replaces the key of a stored entry with its member.</summary>
    public static TreeEntry Decode(TreeEntry entry) => entry with { Key = entry.Key[PrefixBytes..] };

    /// <summary>Builds the index of a new collection from distinct members, and writes each page once.</summary>
    public void Fill<T>(IEnumerable<T> items, Func<T, ReadOnlyMemory<byte>> memberOf, Func<T, ReadOnlyMemory<byte>> dataOf)
    {
        var ordered = items.OrderBy(item => DigestOf(memberOf(item))).ThenBy(memberOf, KeyComparer.Instance);
        Tree.Insert(Tree.Count, ordered.Select(item => new TreeEntry(KeyOf(memberOf(item)), dataOf(item))));
    }

    public void Prefetch(IEnumerable<ReadOnlyMemory<byte>> members) => Tree.Prefetch(members.Select(KeyOf));

    public ReadOnlyMemory<byte>? Get(ReadOnlyMemory<byte> member) => Tree.Get(KeyOf(member));

    public bool Contains(ReadOnlyMemory<byte> member) => Get(member) is not null;

    /// <summary>Adds a member to a set. Returns false if it was there.</summary>
    public bool Add(ReadOnlyMemory<byte> member)
    {
        if (Contains(member)) return false;
        collection.CheckElementSize(member.Length);
        Change(ChangeKind.Add, member, default);
        return true;
    }

    /// <inheritdoc cref="PagedTree.Change"/>
    public void Change(ChangeKind kind, ReadOnlyMemory<byte> member, ReadOnlyMemory<byte> data) => Tree.Change(kind, KeyOf(member), data);

    public bool Remove(ReadOnlyMemory<byte> member) => Tree.Remove(KeyOf(member));

    /// <summary>All members of a set or hash, with their data.</summary>
    public List<TreeEntry> ReadAll()
    {
        Invariant.Assert(collection.Type != CollectionType.SortedSet);
        return [.. Tree.Read(0, Count).Select(Decode)];
    }

    /// <summary>Some members of a set or hash, with their data.</summary>
    /// <param name="indexes">Numbers below <see cref="Count"/>.</param>
    public List<TreeEntry> At(IEnumerable<long> indexes)
    {
        Invariant.Assert(collection.Type != CollectionType.SortedSet);
        return Tree.At(indexes).ConvertAll(Decode);
    }

    /// <summary>Reads members from a cursor on, and returns the next cursor, or 0 at the end. It includes stale members.</summary>
    /// <param name="cursor">0 for the start.</param>
    /// <param name="count">About how many members to read.</param>
    /// <param name="bytes">About how many bytes to read, if that is less.</param>
    public (List<TreeEntry> Members, ulong Next) Scan(ulong cursor, long count, int bytes)
    {
        if (cursor >= HashLimit) return ([], 0);
        var start = Tree.RankOf(KeyOf(cursor, default));
        var end = Math.Min(start + Math.Min(count, Tree.Count), Tree.EndWithin(start, bytes));
        if (end <= start) return ([], 0);

        // Members with the same hash must be in the same step.
        var next = HashOf(Tree[end - 1].Key.Span) + 1;
        end = next == HashLimit ? Tree.Count : Tree.RankOf(KeyOf(next, default));
        return (Tree.Range(start, end - start).ConvertAll(Decode), end == Tree.Count ? 0 : next);
    }

    private static ulong DigestOf(ReadOnlyMemory<byte> member) => MemberHash.Of(member.Span);

    private static byte[] KeyOf(ulong hash, ReadOnlySpan<byte> member)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, hash);
        return [Section, .. bytes[2..], .. member];
    }

    private static ulong HashOf(ReadOnlySpan<byte> key) => BinaryPrimitives.ReadUInt64BigEndian([0, 0, .. key[1..PrefixBytes]]);
}
