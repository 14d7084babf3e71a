namespace AkkaKv.Node;

/// <summary>
/// Redis's glob patterns: <c>*</c>, <c>?</c>, classes such as <c>[a-z]</c> and <c>[^x]</c>, and <c>\</c> to escape the next byte. Every
/// byte sequence is a valid pattern: an unclosed class extends to the end, and a trailing backslash matches itself.
/// </summary>
internal static class Glob
{
    /// <summary>Takes time proportional to the product of the two lengths in the worst case.</summary>
    public static bool IsMatch(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> text, bool ignoreCase = false)
    {
        var steps = long.MaxValue;
        return IsMatch(pattern, text, ref steps, ignoreCase);
    }

    /// <summary>
    /// Matches within a budget. Each byte of the pattern that is examined costs one step. If <paramref name="steps"/> is negative
    /// afterward, the budget ran out and the result has no meaning.
    /// </summary>
    public static bool IsMatch(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> text, ref long steps, bool ignoreCase = false)
    {
        // Everything except a star matches exactly one byte, so only the most recent star ever needs to be retried.
        var (inPattern, inText, afterStar, starEnd) = (0, 0, -1, 0);
        while (inText < text.Length)
        {
            if (--steps < 0) return false;
            if (inPattern < pattern.Length)
            {
                if (pattern[inPattern] == '*')
                {
                    if (++inPattern == pattern.Length) return true;
                    (afterStar, starEnd) = (inPattern, inText);
                    continue;
                }

                var matches = MatchesByte(pattern[inPattern..], text[inText], ignoreCase, out var length);
                steps -= length - 1;
                if (matches)
                {
                    (inPattern, inText) = (inPattern + length, inText + 1);
                    continue;
                }
            }

            if (afterStar < 0) return false;
            (inPattern, inText) = (afterStar, ++starEnd);
        }

        return !pattern[inPattern..].ContainsAnyExcept((byte)'*');
    }

    /// <summary>The bytes with which every case-sensitive match starts.</summary>
    public static byte[] LiteralPrefix(ReadOnlySpan<byte> pattern)
    {
        var prefix = new List<byte>();
        for (var i = 0; i < pattern.Length && pattern[i] is not ((byte)'*' or (byte)'?' or (byte)'['); i++)
        {
            if (pattern[i] == '\\' && i + 1 < pattern.Length) i++;
            prefix.Add(pattern[i]);
        }

        return [.. prefix];
    }

    /// <summary>Matches one byte against the first element of a pattern, and returns the length of that element.</summary>
    private static bool MatchesByte(ReadOnlySpan<byte> pattern, byte value, bool ignoreCase, out int length)
    {
        if (pattern[0] == '[') return MatchesClass(pattern, value, ignoreCase, out length);
        length = pattern is [(byte)'\\', _, ..] ? 2 : 1;
        return pattern[0] == '?' || Fold(pattern[length - 1], ignoreCase) == Fold(value, ignoreCase);
    }

    private static bool MatchesClass(ReadOnlySpan<byte> pattern, byte value, bool ignoreCase, out int length)
    {
        var isNegated = pattern is [_, (byte)'^', ..];
        var rest = pattern[(isNegated ? 2 : 1)..];
        var folded = Fold(value, ignoreCase);
        var isMember = false;
        while (rest is not ([] or [(byte)']', ..]))
        {
            var (matches, consumed) = rest switch
            {
                [(byte)'\\', var escaped, ..] => (escaped == value, 2),
                [var from, (byte)'-', var to, ..] =>
                    (folded >= Fold(Math.Min(from, to), ignoreCase) && folded <= Fold(Math.Max(from, to), ignoreCase), 3),
                _ => (Fold(rest[0], ignoreCase) == folded, 1),
            };
            isMember |= matches;
            rest = rest[consumed..];
        }

        length = pattern.Length - Math.Max(rest.Length - 1, 0);
        return isMember != isNegated;
    }

    private static byte Fold(byte value, bool ignoreCase) =>
        ignoreCase && char.IsAsciiLetterUpper((char)value) ? (byte)(value | 0x20) : value;
}
