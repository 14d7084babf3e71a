using System.Globalization;
using System.Text;

namespace AkkaKv.Protocol;

/// <summary>Counter values, which are stored as decimal text.</summary>
internal static class NumberText
{
    /// <summary>Enough for a sign, 19 digits and surrounding white space, such as the newline from <c>echo</c>.</summary>
    private const int LongestBytes = 64;

    /// <summary>Null unless the value is a 64-bit integer.</summary>
    public static long? Parse(ReadOnlySpan<byte> value) =>
        value.Length <= LongestBytes && long.TryParse(value, NumberStyles.Integer, CultureInfo.InvariantCulture, out var number)
            ? number
            : null;

    /// <summary>Adds to a stored value. Fails if the value is not an integer or the sum overflows.</summary>
    /// <param name="value">The value; null for none, which counts as 0.</param>
    /// <param name="by">The amount to add.</param>
    public static (long Sum, UnfitValueReason? Fault) Add(ReadOnlyMemory<byte>? value, long by)
    {
        if ((value is { } text ? Parse(text.Span) : 0) is not { } held) return (0, UnfitValueReason.NoNumber);
        var sum = unchecked(held + by);
        // Only terms of the same sign can overflow, and then the sum has the other sign.
        return ((held ^ sum) & (by ^ sum)) < 0 ? (0, UnfitValueReason.Overflow) : (sum, null);
    }

    public static byte[] ToBytes(long number) => Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture));
}
