using System.Globalization;

namespace AkkaKv.Node;

/// <summary><c>string.format</c>. As in Lua 5.1, a width or precision has at most two digits.</summary>
internal static class StringFormat
{
    public static int Format(LuaCall call)
    {
        var (result, argument) = (new LuaBuffer(call.Budget), 0);
        var rest = call.Text(0).AsSpan();
        while (rest.IndexOf('%') is >= 0 and var percent)
        {
            result.Append(rest[..percent]);
            rest = rest[(percent + 1)..];
            if (rest is ['%', ..])
            {
                result.Append('%');
                rest = rest[1..];
                continue;
            }
            if (++argument >= call.Count) throw call.BadArgument(argument, "no value");
            Append(call, argument, Parse(call, ref rest), result);
        }
        return call.Return(result.Append(rest).ToString());
    }

    private static Specifier Parse(LuaCall call, ref ReadOnlySpan<char> rest)
    {
        var flags = rest.IndexOfAnyExcept("-+ #0") is >= 0 and var end ? rest[..end] : rest;
        if (flags.Length > 5) throw call.Error("invalid format (repeated flags)");
        rest = rest[flags.Length..];
        var (width, precision) = (ParseDigits(call, ref rest), (int?)null);
        if (rest is ['.', ..])
        {
            rest = rest[1..];
            precision = ParseDigits(call, ref rest);
        }
        if (rest.IsEmpty) throw call.Error("invalid option '%' to 'format'");
        var specifier = new Specifier(flags.ToString(), width, precision, rest[0]);
        rest = rest[1..];
        return specifier;
    }

    private static int ParseDigits(LuaCall call, ref ReadOnlySpan<char> rest)
    {
        var number = 0;
        for (var count = 0; rest is [>= '0' and <= '9', ..]; count++, rest = rest[1..])
        {
            if (count == 2) throw call.Error("invalid format (width or precision too long)");
            number = (number * 10) + rest[0] - '0';
        }
        return number;
    }

    private static void Append(LuaCall call, int argument, Specifier format, LuaBuffer result)
    {
        switch (format.Conversion)
        {
            case 'c':
                Pad(format, "", [(char)(byte)call.Integer(argument)], allowsZeros: false, result);
                break;
            case 's':
                var text = call.Text(argument);
                Pad(format, "", text.AsSpan(0, Math.Min(text.Length, format.Precision ?? int.MaxValue)), allowsZeros: false, result);
                break;
            case 'q':
                AppendQuoted(call.Text(argument), result);
                break;
            case 'd' or 'i' or 'u' or 'o' or 'x' or 'X':
                AppendInteger(call.Number(argument), format, result);
                break;
            case 'e' or 'E' or 'f' or 'g' or 'G':
                var number = call.Number(argument);
                var digits = LuaNumbers.Format(number, char.ToLowerInvariant(format.Conversion), format.Precision ?? 6, format.Has('#'));
                if (char.IsUpper(format.Conversion)) digits = digits.ToUpperInvariant();
                Pad(format, format.Sign(digits[0] == '-'), digits.TrimStart('-'), double.IsFinite(number), result);
                break;
            default:
                throw call.Error($"invalid option '%{format.Conversion}' to 'format'");
        }
    }

    private static void AppendInteger(double number, Specifier format, LuaBuffer result)
    {
        var (signed, culture) = (LuaNumbers.Truncate(number), CultureInfo.InvariantCulture);
        var unsigned = number > 0 ? (ulong)number : (ulong)signed;
        var isPrefixed = format.Has('#') && unsigned != 0;
        var (prefix, digits) = format.Conversion switch
        {
            'd' or 'i' => (format.Sign(signed < 0), signed.ToString(culture).TrimStart('-')),
            'u' => ("", unsigned.ToString(culture)),
            'o' => (isPrefixed ? "0" : "", Convert.ToString((long)unsigned, 8)),
            _ => (isPrefixed ? $"0{format.Conversion}" : "", unsigned.ToString($"{format.Conversion}", culture)),
        };
        Pad(format, prefix, digits.TrimStart('0').PadLeft(format.Precision ?? 1, '0'), format.Precision is null, result);
    }

    private static void AppendQuoted(string text, LuaBuffer result)
    {
        result.Append('"');
        foreach (var character in text)
        {
            if (character is '"' or '\\' or '\n') result.Append('\\');
            if (character is '\r' or '\0') result.Append(character == '\r' ? @"\r" : @"\000");
            else result.Append(character);
        }
        result.Append('"');
    }

    private static void Pad(Specifier format, string prefix, ReadOnlySpan<char> body, bool allowsZeros, LuaBuffer result)
    {
        var padding = Math.Max(format.Width - prefix.Length - body.Length, 0);
        if (format.Has('-')) result.Append(prefix).Append(body).Append(' ', padding);
        else if (format.Has('0') && allowsZeros) result.Append(prefix).Append('0', padding).Append(body);
        else result.Append(' ', padding).Append(prefix).Append(body);
    }

    private readonly record struct Specifier(string Flags, int Width, int? Precision, char Conversion)
    {
        public bool Has(char flag) => Flags.Contains(flag);

        public string Sign(bool isNegative) => isNegative ? "-" : Has('+') ? "+" : Has(' ') ? " " : "";
    }
}
