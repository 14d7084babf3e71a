namespace AkkaKv.Node;

/// <summary><c>LCS</c>, the longest common subsequence of two strings.</summary>
internal static class Lcs
{
    /// <summary>Bounds the product of the two lengths, to which time and memory are proportional.</summary>
    private const int MaximumProduct = 2048 * 2048;

    /// <summary>Runs the command on the values of its two keys. A missing key is an empty string.</summary>
    public static RespValue Run(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right, CommandArguments arguments)
    {
        var (wantsLength, wantsRanges, withLengths, minimumLength) = (false, false, false, 0L);
        for (var index = 3; index < arguments.Count; index++)
        {
            if (arguments.Is(index, "LEN"u8)) wantsLength = true;
            else if (arguments.Is(index, "IDX"u8)) wantsRanges = true;
            else if (arguments.Is(index, "WITHMATCHLEN"u8)) withLengths = true;
            else if (!arguments.Is(index, "MINMATCHLEN"u8) || ++index == arguments.Count) return RedisErrors.Syntax;
            else if (!arguments.TryGetInteger(index, out minimumLength)) return RedisErrors.NotAnInteger;
        }

        if (wantsLength && wantsRanges) return RespValue.Error("ERR If you want both the length and indexes, please just use IDX.");
        if ((long)left.Length * right.Length > MaximumProduct)
        {
            return RespValue.Unsupported(
                $"ERR the strings are too long for LCS: the product of their lengths must not exceed {MaximumProduct}");
        }

        var matches = FindMatches(left, right);
        var length = matches.Sum(match => match.Length);
        if (wantsLength) return RespValue.Integer(length);
        if (!wantsRanges) return RespValue.Bulk(Concatenate(left, matches, length));
        var ranges = matches.Where(match => match.Length >= minimumLength).Select(match => match.ToReply(withLengths));
        return RespValue.Map(RespValue.Bulk("matches"), RespValue.Array([.. ranges]), RespValue.Bulk("len"), RespValue.Integer(length));
    }

    /// <summary>The contiguous parts of the subsequence, last first. Ties are broken as in Redis.</summary>
    private static List<Match> FindMatches(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
    {
        var table = new LcsTable(left, right);
        var matches = new List<Match>();
        for (int i = left.Length, j = right.Length; i > 0 && j > 0;)
        {
            var end = i;
            while (i > 0 && j > 0 && left[i - 1] == right[j - 1]) (i, j) = (i - 1, j - 1);
            if (i < end) matches.Add(new Match(i, j, end - i));
            else if (table.GrowsAt(i, j)) i--;
            else j--;
        }

        return matches;
    }

    private static byte[] Concatenate(ReadOnlySpan<byte> left, List<Match> matches, int length)
    {
        var result = new byte[length];
        foreach (var match in matches)
        {
            length -= match.Length;
            left.Slice(match.Left, match.Length).CopyTo(result.AsSpan(length));
        }

        return result;
    }

    private readonly record struct Match(int Left, int Right, int Length)
    {
        public RespValue ToReply(bool withLength) => withLength
            ? RespValue.Array(RangeFrom(Left), RangeFrom(Right), RespValue.Integer(Length))
            : RespValue.Array(RangeFrom(Left), RangeFrom(Right));

        private RespValue RangeFrom(int start) => RespValue.Array(RespValue.Integer(start), RespValue.Integer(start + Length - 1));
    }
}
