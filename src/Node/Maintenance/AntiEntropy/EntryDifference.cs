using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Compares two lists of records by token and hash.</summary>
internal static class EntryDifference
{
    /// <summary>
    /// Finds the tokens for which each list has a hash that the other lacks. A token may appear in both results. Two keys with the same
    /// token have different hashes, so neither hides the other.
    /// </summary>
    /// <param name="remote">The peer's list, in token order.</param>
    /// <param name="local">This node's list, in token order.</param>
    /// <param name="until">The exclusive upper bound, or null.</param>
    public static (ImmutableArray<ulong> OnlyRemote, ImmutableArray<ulong> OnlyLocal) Of(
        LeafEntries remote, LeafEntries local, ulong? until)
    {
        var onlyRemote = ImmutableArray.CreateBuilder<ulong>();
        var onlyLocal = ImmutableArray.CreateBuilder<ulong>();
        for (var (i, j) = (0, 0); i < remote.Tokens.Length || j < local.Tokens.Length;)
        {
            var token = Math.Min(
                i < remote.Tokens.Length ? remote.Tokens[i] : ulong.MaxValue, j < local.Tokens.Length ? local.Tokens[j] : ulong.MaxValue);
            if (token >= until) break;
            var left = Take(remote, ref i, token);
            var right = Take(local, ref j, token);
            if (left.Except(right).Any()) onlyRemote.Add(token);
            if (right.Except(left).Any()) onlyLocal.Add(token);
        }

        return (onlyRemote.ToImmutable(), onlyLocal.ToImmutable());
    }

    /// <summary>The tokens of an offer for which this node lacks an offered record.</summary>
    public static ImmutableArray<ulong> Shortfall(EntryOffer offer, LeafEntries held) =>
        Of(new LeafEntries(offer.Tokens, offer.Hashes, IsEnd: true, 0), held, until: null).OnlyRemote;

    private static ImmutableArray<ulong> Take(LeafEntries entries, ref int at, ulong token)
    {
        var first = at;
        while (at < entries.Tokens.Length && entries.Tokens[at] == token) at++;
        return entries.Hashes.AsSpan(first, at - first).ToImmutableArray();
    }
}
