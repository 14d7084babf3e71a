using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>
/// Orders the keys of a feed by the seconds in which their versions expire. An expiry is no commit, so the feed's log does not have it.
/// The owners store the index like a <see cref="FieldIndex"/>, and an entry stays until its version is replaced or purged.
/// </summary>
internal static class ExpiryIndex
{
    /// <summary>Added to the feed's ID. No declared index has it.</summary>
    private const long IdFlag = 1L << 62;

    /// <summary>A term has 7 bits of the second in each of these bytes, so that none is zero.</summary>
    private const int SecondBytes = 6;

    private static readonly FieldPath WholeValue = FieldPath.Parse("$");

    public static FieldIndex Of(Feed feed) => new(feed.Id | IdFlag, "expiry", feed.Prefix, WholeValue);

    /// <summary>The declared indexes of a ring, followed by those of its feeds.</summary>
    public static ImmutableArray<FieldIndex> WithDeclared(RingDocument ring) => ring.Indexes.AddRange(ring.Feeds.Select(Of));

    public static bool HasId(long id) => (id & IdFlag) != 0;

    /// <summary>The term of a Unix time in milliseconds. It is also the position before the entries of that second.</summary>
    public static byte[] TermOf(long time)
    {
        var second = Math.Max(0, time) / 1_000;
        var term = new byte[1 + SecondBytes];
        term[0] = (byte)TermKind.Expiry;
        for (var i = 0; i < SecondBytes; i++) term[1 + i] = (byte)(0x80 | (second >> (7 * (SecondBytes - 1 - i))));
        return term;
    }

    /// <summary>The start of an entry's second, in Unix milliseconds.</summary>
    public static long TimeOf(ReadOnlySpan<byte> entry)
    {
        var second = 0L;
        foreach (var bits in entry.Slice(1, SecondBytes)) second = (second << 7) | (bits & 0x7fL);
        return second * 1_000;
    }
}
