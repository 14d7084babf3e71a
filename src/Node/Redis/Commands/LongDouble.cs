using System.Globalization;
using System.Numerics;
using System.Text;

namespace AkkaKv.Node;

/// <summary>
/// The 80-bit floating-point type in which Redis on x86-64 computes <c>INCRBYFLOAT</c>. Neither <see cref="double"/> nor
/// <see cref="decimal"/> gives the same digits. A finite value is exactly <c>significand * 2^exponent</c>. The default is zero.
/// </summary>
internal readonly struct LongDouble
{
    private const int SignificandBits = 64;

    /// <summary>The smallest positive value is 2 to this power.</summary>
    private const int MinimumExponent = -16445;

    /// <summary>Finite values are less than 2 to this power.</summary>
    private const int OverflowExponent = 16384;

    private const int MaximumTextLength = 5119;
    private const int PrintedDecimals = 17;

    private static readonly BigInteger PrintedScale = BigInteger.Pow(10, PrintedDecimals);

    private readonly BigInteger _significand;
    private readonly int _exponent;

    private LongDouble(BigInteger significand, int exponent) => (_significand, _exponent) = (significand, exponent);

    public bool IsFinite => _significand.IsZero || BigInteger.Abs(_significand).GetBitLength() + _exponent <= OverflowExponent;

    /// <summary>Any value that is not finite. Its sign does not matter, because it only ever causes an error.</summary>
    private static LongDouble Infinity => new(1, OverflowExponent);

    public static LongDouble operator +(LongDouble left, LongDouble right)
    {
        if (!left.IsFinite || !right.IsFinite) return Infinity;
        var exponent = Math.Min(left._exponent, right._exponent);
        var sum = (left._significand << (left._exponent - exponent)) + (right._significand << (right._exponent - exponent));
        return Round(sum, 1, exponent);
    }

    /// <summary>
    /// Parses a decimal or hexadecimal number, or infinity, as <c>strtold</c> does. Like Redis, it rejects spaces, NaN, and numbers that
    /// overflow or underflow to zero.
    /// </summary>
    public static bool TryParse(ReadOnlySpan<byte> text, out LongDouble number)
    {
        number = default;
        if (text.Length > MaximumTextLength) return false;
        var sign = TakeSign(ref text);
        if (Ascii.EqualsIgnoreCase(text, "inf"u8) || Ascii.EqualsIgnoreCase(text, "infinity"u8))
        {
            number = Infinity;
            return true;
        }

        var isHex = text is [(byte)'0', (byte)'x' or (byte)'X', ..];
        if (isHex) text = text[2..];
        var marker = text.IndexOfAny(isHex ? "pP"u8 : "eE"u8);
        var exponent = 0;
        if (marker >= 0 && !TryParseExponent(text[(marker + 1)..], out exponent)) return false;
        if (!TryParseDigits(marker < 0 ? text : text[..marker], isHex, out var digits, out var fractionLength)) return false;
        if (digits.IsZero) return true;

        exponent -= fractionLength * (isHex ? 4 : 1);
        // No text of the allowed length is in range with a larger power of ten, and computing it would be slow.
        if (!isHex && Math.Abs(exponent) > 2 * MaximumTextLength) return false;
        number = isHex ? Round(sign * digits, 1, exponent)
            : exponent >= 0 ? Round(sign * digits * BigInteger.Pow(10, exponent), 1, 0)
            : Round(sign * digits, BigInteger.Pow(10, -exponent), 0);
        return number.IsFinite && !number._significand.IsZero;
    }

    /// <summary>Formats a finite value like <c>%.17Lf</c>, without trailing zeros.</summary>
    public byte[] Format()
    {
        var scaled = Divide(BigInteger.Abs(_significand) * PrintedScale, 1, _exponent);
        var digits = scaled.ToString(CultureInfo.InvariantCulture).PadLeft(PrintedDecimals + 1, '0');
        var text = digits.Insert(digits.Length - PrintedDecimals, ".").TrimEnd('0').TrimEnd('.');
        return Encoding.ASCII.GetBytes(_significand.Sign < 0 && !scaled.IsZero ? "-" + text : text);
    }

    /// <summary>The value that is nearest to <c>numerator / denominator * 2^exponent</c>.</summary>
    private static LongDouble Round(BigInteger numerator, BigInteger denominator, int exponent)
    {
        if (numerator.IsZero) return default;
        var magnitude = BigInteger.Abs(numerator);
        var bits = (int)(magnitude.GetBitLength() - denominator.GetBitLength());
        if (bits >= 0 ? magnitude >= denominator << bits : magnitude << -bits >= denominator) bits++;
        var lowestBit = Math.Max(exponent + bits - SignificandBits, MinimumExponent);
        return new LongDouble(numerator.Sign * Divide(magnitude, denominator, exponent - lowestBit), lowestBit);
    }

    /// <summary>The integer that is nearest to <c>numerator / denominator * 2^shift</c>. A tie rounds to even.</summary>
    private static BigInteger Divide(BigInteger numerator, BigInteger denominator, int shift)
    {
        if (shift >= 0) numerator <<= shift;
        else denominator <<= -shift;
        var (quotient, remainder) = BigInteger.DivRem(numerator, denominator);
        var comparedToHalf = (remainder << 1).CompareTo(denominator);
        return comparedToHalf > 0 || (comparedToHalf == 0 && !quotient.IsEven) ? quotient + 1 : quotient;
    }

    private static int TakeSign(ref ReadOnlySpan<byte> text)
    {
        if (text is not [(byte)'-' or (byte)'+', ..]) return 1;
        var sign = text[0] == '-' ? -1 : 1;
        text = text[1..];
        return sign;
    }

    /// <summary>Saturates far outside the range of the type.</summary>
    private static bool TryParseExponent(ReadOnlySpan<byte> text, out int exponent)
    {
        var sign = TakeSign(ref text);
        exponent = 0;
        if (text.IsEmpty || text.ContainsAnyExceptInRange((byte)'0', (byte)'9')) return false;
        foreach (var digit in text) exponent = Math.Min((exponent * 10) + digit - '0', 4 * OverflowExponent);
        exponent *= sign;
        return true;
    }

    /// <summary>Parses digits with an optional point as one integer.</summary>
    private static bool TryParseDigits(ReadOnlySpan<byte> text, bool isHex, out BigInteger number, out int fractionLength)
    {
        var point = text.IndexOf((byte)'.');
        fractionLength = point < 0 ? 0 : text.Length - point - 1;
        var digits = point < 0 ? Encoding.Latin1.GetString(text) : Encoding.Latin1.GetString(text).Remove(point, 1);
        number = default;
        if (digits.Length == 0 || !digits.All(isHex ? char.IsAsciiHexDigit : char.IsAsciiDigit)) return false;
        // The leading zero keeps a hexadecimal number from being read as negative.
        number = BigInteger.Parse("0" + digits, isHex ? NumberStyles.AllowHexSpecifier : NumberStyles.None, CultureInfo.InvariantCulture);
        return true;
    }
}
