using System.Buffers.Binary;

namespace AkkaKv.Node;

internal readonly record struct ScoredMember(ReadOnlyMemory<byte> Member, double Score);

/// <summary>A sorted set: one entry for each member in the order of the scores, followed by the <see cref="MemberIndex"/>.</summary>
internal readonly struct SortedSetTree(StoredCollection collection)
{
    private const byte Section = 0;
    private const ulong SignBit = 1UL << 63;

    public StoredCollection Collection => collection;

    public MemberIndex Members => new(collection);

    public long Count => collection.Count;

    private PagedTree Tree => collection.Tree;

    /// <summary>Converts a member and its data from the <see cref="MemberIndex"/>.</summary>
    public static ScoredMember Decode(TreeEntry member) => new(member.Key, DecodeScore(member.Value.Span));

    public double? ScoreOf(ReadOnlyMemory<byte> member) => Members.Get(member) is { } data ? DecodeScore(data.Span) : null;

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

    public List<ScoredMember> Range(long start, long end) => Tree.Range(start, end - start)
        .ConvertAll(static entry => new ScoredMember(entry.Key[(1 + sizeof(double))..], DecodeScore(entry.Key.Span[1..])));

    /// <summary>Requests the pages that are needed to remove members, or to give them new scores.</summary>
    public void Prefetch(IEnumerable<ReadOnlyMemory<byte>> members, IEnumerable<ScoredMember> added)
    {
        var (self, all) = (this, members.ToList());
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
        if (previous is { } old) Tree.Remove(KeyOf(member with { Score = old }));
        Tree.Set(KeyOf(member), default);
        Members.Set(member.Member, EncodeScore(member.Score));
    }

    /// <summary>Fills an empty set with distinct members.</summary>
    public void Fill(IEnumerable<ScoredMember> members) => MemberIndex.Fill(collection, members.SelectMany(member =>
        new TreeEntry[] { new(KeyOf(member), default), new(MemberIndex.KeyOf(member.Member), EncodeScore(member.Score)) }));

    public bool Remove(ReadOnlyMemory<byte> member) =>
        ScoreOf(member) is { } score && Tree.Remove(KeyOf(new(member, score))) && Members.Remove(member);

    /// <summary>Removes a range of ranks, and returns its members.</summary>
    public List<ScoredMember> RemoveRange(long start, long end)
    {
        var removed = Range(start, end);
        Members.Prefetch(removed.Select(member => member.Member));
        foreach (var member in removed) Members.Remove(member.Member);
        Tree.RemoveRange(start, removed.Count);
        return removed;
    }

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
