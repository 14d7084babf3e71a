using System.Buffers.Binary;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

internal readonly record struct ScoredMember(ReadOnlyMemory<byte> Member, double Score);

/// <summary>A sorted set: one entry for each member in the order of the scores, followed by the <see cref="MemberIndex"/>.</summary>
/// <remarks>A range of scores is scattered over the index, so a large removal leaves <see cref="StaleMembers"/> there.</remarks>
internal readonly struct SortedSetTree(StoredCollection collection)
{
    private const byte Section = 0;
    private const ulong SignBit = 1UL << 63;

    /// <summary>Up to this many members are removed one by one, which a buffered tree does without writing their pages.</summary>
    private const int FewMembers = 32;

    /// <summary>A removal updates the index at once if its range has at most this many pages, for each KiB of the page size.</summary>
    private const int EagerPagesPerKibibyte = 16;

    public StoredCollection Collection => collection;

    public MemberIndex Members => new(collection);

    public long Count => collection.Count;

    public StaleMembers Stale => new(collection.Metadata);

    private PagedTree Tree => collection.Tree;

    /// <summary>Converts a member and its data from the <see cref="MemberIndex"/>.</summary>
    public static ScoredMember Decode(TreeEntry member) => new(member.Key, DecodeScore(member.Value.Span));

    public double? ScoreOf(ReadOnlyMemory<byte> member) =>
        IndexedScoreOf(member) is { } score && !IsStale(new ScoredMember(member, score)) ? score : null;

    /// <summary>The number of members that sort before this one, which need not exist.</summary>
    public long RankOf(ScoredMember member) => Tree.RankOf(KeyOf(member));

    /// <summary>The number of members with a lower score, or also with an equal one.</summary>
    public long CountBelow(double score, bool includesEqual) => includesEqual && double.IsPositiveInfinity(score) ? Count
        : !includesEqual && double.IsNegativeInfinity(score) ? 0
        : RankOf(new(default, includesEqual ? Math.BitIncrement(score) : score));

    /// <summary>The number of lower members. As in Redis, it is defined only if the scores keep the members in byte order.</summary>
    public long CountBefore(ReadOnlyMemory<byte> member)
    {
        var (low, high, score) = (0L, Count, Range(0, 1)[0].Score);
        if (score == Range(high - 1, high)[0].Score) return RankOf(new(member, score));
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (Range(middle, middle + 1)[0].Member.Span.SequenceCompareTo(member.Span) < 0) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    public List<ScoredMember> Range(long start, long end) => [.. Tree.Read(start, end - start).Select(DecodeRanked)];

    public List<ScoredMember> At(IEnumerable<long> ranks) => Tree.At(ranks).ConvertAll(DecodeRanked);

    /// <summary>Leaves out the stale members from a scan of the index.</summary>
    public List<TreeEntry> WithoutStale(List<TreeEntry> members)
    {
        if (Stale.Count == 0) return members;
        var self = this;
        PrefetchStale(members);
        return members.FindAll(member => !self.IsStale(Decode(member)));
    }

    /// <summary>Loads the pages that are needed to remove members, or to give them new scores.</summary>
    public void Prefetch(IEnumerable<ReadOnlyMemory<byte>> members, IEnumerable<ScoredMember> added)
    {
        if (Tree.IsBuffered)
        {
            Members.Prefetch(members);
            return;
        }

        var self = this;
        var all = members.ToList();
        Tree.Prefetch(all.Select(MemberIndex.KeyOf).Concat(added.Select(KeyOf)));
        if (all.Count == 1) return;
        Tree.Prefetch(all.Select(member => self.ScoreOf(member) is { } old ? KeyOf(new(member, old)) : null).OfType<byte[]>());
    }

    /// <param name="member">The member with its new score.</param>
    /// <param name="previous">The result of <see cref="ScoreOf"/>.</param>
    public void Set(ScoredMember member, double? previous)
    {
        if (previous == member.Score) return;
        collection.CheckElementSize(member.Member.Length);
        var indexed = previous ?? (Stale.Count > 0 ? IndexedScoreOf(member.Member) : null);
        if (previous is { } old) Tree.Change(ChangeKind.Remove, KeyOf(member with { Score = old }), default);
        else if (indexed is not null) collection.Metadata = Stale.Without(1, Stale.Cursor);
        Tree.Change(ChangeKind.Add, KeyOf(member), default);
        if (indexed != member.Score)
            Members.Change(indexed is null ? ChangeKind.Add : ChangeKind.Replace, member.Member, EncodeScore(member.Score));
    }

    /// <summary>Indexes members as stale, so that adding them later changes only the order by score. Needs a buffered tree.</summary>
    public void Preload(IReadOnlyList<ScoredMember> members)
    {
        Invariant.Assert(Tree.IsBuffered);
        List<ReadOnlyMemory<byte>> keys = [];
        foreach (var member in members)
        {
            collection.CheckElementSize(member.Member.Length);
            if (Members.Contains(member.Member)) continue;
            Members.Change(ChangeKind.Add, member.Member, EncodeScore(member.Score));
            keys.Add(KeyOf(member));
        }

        if (keys.Count == 0) return;
        collection.Metadata = Stale.With(keys.Count, keys.Min(KeyComparer.Instance).Span, keys.Max(KeyComparer.Instance).Span);
    }

    /// <summary>Fills an empty set with distinct members.</summary>
    public void Fill(IReadOnlyCollection<ScoredMember> members)
    {
        Invariant.Assert(Tree.Count == 0);
        var ranked = members.OrderBy(member => member.Score).ThenBy(member => member.Member, KeyComparer.Instance);
        Tree.Insert(0, ranked.Select(member => new TreeEntry(KeyOf(member), default)));
        Members.Fill(members, member => member.Member, member => EncodeScore(member.Score));
    }

    public bool Remove(ReadOnlyMemory<byte> member)
    {
        if (ScoreOf(member) is not { } score) return false;
        Tree.Change(ChangeKind.Remove, KeyOf(new(member, score)), default);
        Members.Change(ChangeKind.Remove, member, default);
        return true;
    }

    /// <summary>Removes a range of ranks. In a buffered tree, the cost is bounded however large the range is.</summary>
    public void RemoveRange(long start, long end)
    {
        var count = end - start;
        if (Tree.IsBuffered && IsLarge(start, end))
        {
            collection.Metadata = Stale.With(count, Tree[start].Key.Span, Tree[end - 1].Key.Span);
            Tree.RemoveRange(start, count);
            return;
        }

        var removed = Range(start, end);
        var isOneByOne = Tree.IsBuffered && count <= FewMembers;
        if (!Tree.IsBuffered) Members.Prefetch(removed.Select(member => member.Member));
        if (!isOneByOne) Tree.RemoveRange(start, count);
        foreach (var member in removed)
        {
            if (isOneByOne) Tree.Change(ChangeKind.Remove, KeyOf(member), default);
            Members.Change(ChangeKind.Remove, member.Member, default);
        }
    }

    /// <summary>Removes the stale entries from the next part of the index, which has about this many bytes.</summary>
    public void CleanIndex(int bytes)
    {
        var (members, next) = Members.Scan(Stale.Cursor, long.MaxValue, bytes);
        PrefetchStale(members);
        var stale = members.Select(Decode).Where(IsStale).ToList();
        foreach (var member in stale) Members.Change(ChangeKind.Remove, member.Member, default);
        collection.Metadata = Stale.Without(stale.Count, next);
    }

    private bool IsLarge(long start, long end)
    {
        var pages = (long)EagerPagesPerKibibyte * collection.PageBytes / 1024;
        return end - start > pages / 2 && end > Tree.EndWithin(start, pages * collection.PageBytes);
    }

    private double? IndexedScoreOf(ReadOnlyMemory<byte> member) => Members.Get(member) is { } data ? DecodeScore(data.Span) : null;

    private bool IsStale(ScoredMember indexed)
    {
        if (Stale.Count == 0) return false;
        var key = KeyOf(indexed);
        return Stale.MayInclude(key) && Tree.Get(key) is null;
    }

    private void PrefetchStale(List<TreeEntry> members)
    {
        var stale = Stale;
        Tree.Prefetch(members.Select(Decode).Select(KeyOf).Where(key => stale.MayInclude(key)));
    }

    private static ScoredMember DecodeRanked(TreeEntry entry) => new(entry.Key[(1 + sizeof(double))..], DecodeScore(entry.Key.Span[1..]));

    private static byte[] KeyOf(ScoredMember member) => [Section, .. EncodeScore(member.Score), .. member.Member.Span];

    /// <summary>The bytes sort like the numbers. Negative zero is stored as zero.</summary>
    private static byte[] EncodeScore(double score)
    {
        var (bits, bytes) = (score == 0 ? 0 : BitConverter.DoubleToUInt64Bits(score), new byte[sizeof(double)]);
        BinaryPrimitives.WriteUInt64BigEndian(bytes, bits >= SignBit ? ~bits : bits | SignBit);
        return bytes;
    }

    private static double DecodeScore(ReadOnlySpan<byte> bytes)
    {
        var bits = BinaryPrimitives.ReadUInt64BigEndian(bytes);
        return BitConverter.UInt64BitsToDouble(bits >= SignBit ? bits ^ SignBit : ~bits);
    }
}
