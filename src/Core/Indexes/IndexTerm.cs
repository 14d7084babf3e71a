using System.Text.Json;
using System.Text.Unicode;

namespace AkkaKv.Protocol;

/// <summary>The first byte of a term. Terms of different kinds never match each other.</summary>
internal enum TermKind : byte
{
    /// <summary>Stands for the terms of a key that a replica cannot list.</summary>
    Unknown = 1,
    Boolean = 2,
    Number = 3,
    String = 4,

    /// <summary>A term of an <see cref="ExpiryIndex"/>.</summary>
    Expiry = 5,
}

/// <summary>Encodes a JSON string, number or Boolean as a term: bytes that sort like the values, and include no zero.</summary>
/// <remarks>
/// Numbers are exact decimals, so <c>1.0</c> equals <c>1</c> and large identifiers stay distinct. The stored form is in FORMAT.md.
/// </remarks>
internal static class IndexTerm
{
    /// <summary>All numbers whose decimal exponent is at least this far from zero share one exponent. Queries cannot name them.</summary>
    public const int ExponentLimit = 1_000_000;

    private const byte Negative = 1;
    private const byte Zero = 2;
    private const byte Positive = 3;
    private const int ExponentBytes = 3;
    private const int ExponentBias = 1 << 20;

    /// <summary>Encodes the reader's current token. Returns null if it is of another type, or is a string that is not Unicode.</summary>
    public static byte[]? Of(ref Utf8JsonReader reader) => reader.TokenType switch
    {
        JsonTokenType.False => [(byte)TermKind.Boolean, 1],
        JsonTokenType.True => [(byte)TermKind.Boolean, 2],
        JsonTokenType.Number => OfNumber(reader.ValueSpan),
        JsonTokenType.String => reader.ValueIsEscaped ? OfEscapedString(ref reader) : OfString(reader.ValueSpan),
        _ => null,
    };

    /// <summary>UTF-8 never has the byte 255, so adding 1 keeps the order and avoids zeros.</summary>
    public static byte[]? OfString(ReadOnlySpan<byte> utf8)
    {
        if (!Utf8.IsValid(utf8)) return null;
        var term = new byte[1 + utf8.Length];
        term[0] = (byte)TermKind.String;
        for (var i = 0; i < utf8.Length; i++) term[1 + i] = (byte)(utf8[i] + 1);
        return term;
    }

    /// <summary>False for a number at the <see cref="ExponentLimit"/>.</summary>
    public static bool IsExact(ReadOnlySpan<byte> term) =>
        term is not [(byte)TermKind.Number, not Zero, var high, var middle, var low, ..]
        || Math.Abs(((high & 0x7f) << 14 | (middle & 0x7f) << 7 | (low & 0x7f)) - ExponentBias) < ExponentLimit;

    private static byte[]? OfEscapedString(ref Utf8JsonReader reader)
    {
        if (!JsonEscapes.AreUnicode(reader.ValueSpan) || !Utf8.IsValid(reader.ValueSpan)) return null;
        var text = new byte[reader.ValueSpan.Length];
        return OfString(text.AsSpan(0, reader.CopyString(text)));
    }

    /// <summary>Normalizes a valid JSON number to 0.DIGITS × 10^EXPONENT, without leading or trailing zeros.</summary>
    private static byte[] OfNumber(ReadOnlySpan<byte> json)
    {
        var isNegative = json[0] == '-';
        var exponentAt = json.IndexOfAny((byte)'e', (byte)'E');
        var mantissa = json[(isNegative ? 1 : 0)..(exponentAt < 0 ? json.Length : exponentAt)];
        var first = mantissa.IndexOfAnyInRange((byte)'1', (byte)'9');
        if (first < 0) return [(byte)TermKind.Number, Zero];

        var point = mantissa.Contains((byte)'.') ? mantissa.IndexOf((byte)'.') : mantissa.Length;
        var written = exponentAt < 0 ? 0 : ParseExponent(json[(exponentAt + 1)..]);
        var exponent = written + (first < point ? point - first : point - first + 1);
        var digits = mantissa[first..(mantissa.LastIndexOfAnyInRange((byte)'1', (byte)'9') + 1)];
        return Encode(isNegative, (int)Math.Clamp(exponent, -ExponentLimit, ExponentLimit), digits);
    }

    private static long ParseExponent(ReadOnlySpan<byte> text)
    {
        var magnitude = 0L;
        foreach (var digit in text.TrimStart("+-"u8)) magnitude = Math.Min((magnitude * 10) + (digit - '0'), int.MaxValue);
        return text[0] == '-' ? -magnitude : magnitude;
    }

    /// <summary>A negative number has its exponent and digits reversed, and ends with a byte that sorts after any further digit.</summary>
    private static byte[] Encode(bool isNegative, int exponent, ReadOnlySpan<byte> digits)
    {
        var count = digits.Length - digits.Count((byte)'.');
        var term = new byte[2 + ExponentBytes + count + (isNegative ? 1 : 0)];
        term[0] = (byte)TermKind.Number;
        term[1] = isNegative ? Negative : Positive;
        var biased = ExponentBias + (isNegative ? -exponent : exponent);
        for (var i = 0; i < ExponentBytes; i++) term[2 + i] = (byte)(0x80 | (biased >> (7 * (ExponentBytes - 1 - i))));
        var position = 2 + ExponentBytes;
        foreach (var digit in digits)
        {
            if (digit != '.') term[position++] = isNegative ? (byte)('9' - digit + '0') : digit;
        }

        if (isNegative) term[^1] = byte.MaxValue;
        return term;
    }
}
