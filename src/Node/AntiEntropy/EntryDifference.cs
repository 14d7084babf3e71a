using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Compares two lists of records by token and hash.</summary>
internal static class EntryDifference
{
    /// <summary>
    /// Finds the tokens under which the first list has a hash that the second lacks, and the other way round. A token may be in both results. Two
    /// keys with the same token have different hashes, so neither hides the other.
    /// </summary>
    /// <param name="far">The peer's list; its tokens ascend.</param>
    /// <param name="near">This node's list; its tokens ascend.</param>
    /// <param name="until">The first token to leave out; null for none.</param>
    public static (ImmutableArray<ulong> OnlyFar, ImmutableArray<ulong> OnlyNear) Of(LeafEntries far, LeafEntries near, ulong? until)
    {
        var onlyFar = ImmutableArray.CreateBuilder<ulong>();
        var onlyNear = ImmutableArray.CreateBuilder<ulong>();
        for (var (i, j) = (0, 0); i < far.Tokens.Length || j < near.Tokens.Length;)
        {
            var token = Math.Min(i < far.Tokens.Length ? far.Tokens[i] : ulong.MaxValue, j < near.Tokens.Length ? near.Tokens[j] : ulong.MaxValue);
            if (token >= until) break;
            var left = Take(far, ref i, token);
            var right = Take(near, ref j, token);
            if (left.Except(right).Any()) onlyFar.Add(token);
            if (right.Except(left).Any()) onlyNear.Add(token);
        }

        return (onlyFar.ToImmutable(), onlyNear.ToImmutable());
    }

    /// <summary>The tokens of an offer for which this node lacks an offered record.</summary>
    public static ImmutableArray<ulong> Shortfall(EntryOffer offer, LeafEntries held) =>
        Of(new LeafEntries(offer.Tokens, offer.Hashes, IsEnd: true, 0), held, until: null).OnlyFar;

    private static ImmutableArray<ulong> Take(LeafEntries entries, ref int at, ulong token)
    {
        var first = at;
        while (at < entries.Tokens.Length && entries.Tokens[at] == token) at++;
        return entries.Hashes.AsSpan(first, at - first).ToImmutableArray();
    }
}
