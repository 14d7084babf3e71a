using System.Globalization;

namespace AkkaKv.Node;

/// <summary>Parses and formats numbers as the C library does for Lua and Redis.</summary>
internal static class LuaNumbers
{
    public const string Whitespace = " \t\n\v\f\r";

    /// <summary>Enough decimal places to show any double exactly.</summary>
    private const int ExactPrecision = 1100;

    private static readonly CultureInfo _culture = CultureInfo.InvariantCulture;

    /// <summary>Accepts decimal numbers, hexadecimal integers, <c>inf</c> and <c>nan</c>.</summary>
    public static double? Parse(ReadOnlySpan<char> text)
    {
        text = text.Trim(Whitespace);
        if (double.TryParse(text, NumberStyles.Float, _culture, out var number)) return number;
        var unsigned = text is ['-' or '+', ..] ? text[1..] : text;
        if (unsigned.Equals("inf", StringComparison.OrdinalIgnoreCase)) return text[0] == '-' ? -1 / 0.0 : 1 / 0.0;
        return unsigned is ['0', 'x' or 'X', ..] ? ParseInteger(text, 16) : null;
    }

    public static double? ParseInteger(ReadOnlySpan<char> text, int radix)
    {
        text = text.Trim(Whitespace);
        var digits = text is ['-' or '+', ..] ? text[1..] : text;
        if (radix == 16 && digits is ['0', 'x' or 'X', ..]) digits = digits[2..];
        if (digits.IsEmpty) return null;
        var number = 0.0;
        foreach (var character in digits)
        {
            var digit = char.IsAsciiDigit(character) ? character - '0'
                : char.IsAsciiLetter(character) ? (character | 32) - 'a' + 10 : radix;
            if (digit >= radix) return null;
            number = (number * radix) + digit;
        }
        return text[0] == '-' ? -number : number;
    }

    /// <summary>Drops the fraction. A number out of range becomes the lowest integer, as in Redis on x64.</summary>
    public static long Truncate(double number) => Math.Abs(number) < 9223372036854775808.0 ? (long)number : long.MinValue;

    /// <summary><c>%.14g</c>, which <c>tostring</c> and concatenation use.</summary>
    public static string Format(double number) =>
        double.IsInteger(number) && Math.Abs(number) < 1e14 && number != 0 ? ((long)number).ToString(_culture) : Format(number, 'g', 14);

    /// <summary>The <c>printf</c> conversions <c>e</c>, <c>f</c> and <c>g</c>.</summary>
    public static string Format(double number, char conversion, int precision, bool keepZeros = false)
    {
        var (sign, magnitude) = (double.IsNegative(number) ? "-" : "", Math.Abs(number));
        if (!double.IsFinite(number)) return sign + (double.IsNaN(number) ? "nan" : "inf");
        if (conversion == 'f') return sign + Round(magnitude, 'F', precision).Digits;

        var decimals = conversion == 'g' ? Math.Max(precision, 1) - 1 : precision;
        var (digits, exponent) = Round(magnitude, 'E', decimals);
        var isPlain = conversion == 'g' && exponent >= -4 && exponent <= decimals;
        if (isPlain) digits = Round(magnitude, 'F', decimals - exponent).Digits;
        if (conversion == 'g' && !keepZeros && digits.Contains('.')) digits = digits.TrimEnd('0').TrimEnd('.');
        return isPlain ? sign + digits : $"{sign}{digits}e{exponent.ToString("+00;-00", _culture)}";
    }

    /// <summary>The shortest text that parses to the same number, which Redis uses for command arguments and RESP3 doubles.</summary>
    public static string FormatExactly(double number)
    {
        if (!double.IsFinite(number)) return double.IsNaN(number) ? "nan" : Format(number);
        if (double.IsInteger(number) && Math.Abs(number) <= long.MaxValue / 2) return ((long)number).ToString(_culture);

        // The number is digits * 10^scale.
        var (shortest, exponent) = Split(Math.Abs(number).ToString("R", _culture));
        var point = shortest.IndexOf('.');
        var padded = shortest.Replace(".", "").TrimStart('0');
        var digits = padded.TrimEnd('0');
        var scale = exponent - (point < 0 ? 0 : shortest.Length - point - 1) + padded.Length - digits.Length;
        var (sign, whole) = (number < 0 ? "-" : "", digits.Length + scale);
        if (scale is >= 0 and < 8) return sign + digits + new string('0', scale);
        if (scale < 0 && (scale > -7 || Math.Abs(whole - 1) < 4))
            return sign + (whole > 0 ? digits.Insert(whole, ".") : $"0.{new string('0', -whole)}{digits}");
        return $"{sign}{(digits.Length > 1 ? digits.Insert(1, ".") : digits)}e{(whole - 1).ToString("+0;-0", _culture)}";
    }

    /// <summary>C rounds an exact tie to the even digit, whereas .NET can round it up.</summary>
    private static (string Digits, int Exponent) Round(double magnitude, char format, int decimals)
    {
        var longer = Digits(decimals + 1);
        var truncated = longer.Digits[..^1].TrimEnd('.');
        var isTieAfterEvenDigit = longer.Digits[^1] == '5' && truncated[^1] % 2 == 0
            && Digits(ExactPrecision).Digits.TrimEnd('0') == longer.Digits;
        return isTieAfterEvenDigit ? (truncated, longer.Exponent) : Digits(decimals);

        (string Digits, int Exponent) Digits(int count) => Split(magnitude.ToString($"{format}{count}", _culture));
    }

    private static (string Digits, int Exponent) Split(string text) =>
        text.IndexOf('E') is >= 0 and var index ? (text[..index], int.Parse(text.AsSpan(index + 1), _culture)) : (text, 0);
}
