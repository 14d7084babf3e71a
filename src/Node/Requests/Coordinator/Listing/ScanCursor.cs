using System.Numerics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Builds the cursor of a scan that stopped at an arbitrary row, without revealing a key outside the scan's prefix.</summary>
internal static class ScanCursor
{
    /// <summary>A position from which the scan finds every later matching row, and no earlier one.</summary>
    /// <param name="last">The last row key that was read.</param>
    /// <param name="prefix">The scan's key prefix.</param>
    /// <param name="covered">The page's last matching row key, or its start if it has none.</param>
    public static byte[] After(ReadOnlySpan<byte> last, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> covered)
    {
        var key = last[RowKey.TokenBytes..];
        if (key.StartsWith(prefix)) return RowKey.After(last);

        var (token, start) = (RowKey.TokenOf(last).Value, RowKey.TokenAt(covered).Value);
        if (token > start)
        {
            // A token is a hash of the key, so clear its low bits too. The next page rereads at most a sixteenth of this one's range.
            var rounded = token & (ulong.MaxValue << Math.Max(0, BitOperations.Log2(token - start) - 4));
            // A bare token would look like the start of a partition. No key sorts before a single zero byte.
            return RowKey.After(RowKey.First(new Token(rounded)));
        }

        // The page ended within one token, whose matching keys all sort either after or before the last key.
        return key.SequenceCompareTo(prefix) < 0 ? [.. last[..RowKey.TokenBytes], .. prefix]
            : token == ulong.MaxValue ? []
            : RowKey.First(new Token(token + 1));
    }
}
