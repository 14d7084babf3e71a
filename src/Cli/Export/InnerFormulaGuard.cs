using System.Buffers;

namespace AkkaKv.Cli;

/// <summary>
/// Guards the formulas that appear inside a field when a spreadsheet splits the file at the wrong separator, as it does by default in many
/// locales. Quoting does not prevent that, because a quote counts only at the start of a cell.
/// </summary>
/// <remarks>
/// The guard is an apostrophe and a word joiner (U+2060). Import must not remove a plain apostrophe here, because in files from earlier
/// releases it is part of the value.
/// </remarks>
internal static class InnerFormulaGuard
{
    private static readonly SearchValues<byte> Boundaries = SearchValues.Create(";\t,\r\n"u8);

    private static ReadOnlySpan<byte> Guard => "'\u2060"u8;

    /// <param name="text">The field.</param>
    /// <param name="separator">The file's separator, at which a spreadsheet reads the quoted field correctly.</param>
    public static byte[] Add(byte[] text, char separator)
    {
        List<byte>? guarded = null;
        var copied = 0;
        for (var at = NextCell(text, 0); at >= 0; at = NextCell(text, at))
        {
            // A guard in the original text gets another one, so that it survives a round trip.
            if (!text.AsSpan(at).StartsWith(Guard) && !IsFormula(text[at - 1], text.AsSpan(at), separator)) continue;
            (guarded ??= []).AddRange(text.AsSpan(copied..at));
            guarded.AddRange(Guard);
            copied = at;
        }

        return guarded is null ? text : [.. guarded, .. text.AsSpan(copied)];
    }

    public static byte[] Remove(byte[] text)
    {
        if (text.AsSpan().IndexOf(Guard) < 0) return text;
        var original = new List<byte>(text.Length);
        var copied = 0;
        for (var at = NextCell(text, 0); at >= 0; at = NextCell(text, at))
        {
            if (!text.AsSpan(at).StartsWith(Guard)) continue;
            original.AddRange(text.AsSpan(copied..at));
            copied = at + Guard.Length;
        }

        return [.. original, .. text.AsSpan(copied)];
    }

    /// <summary>The position after the next boundary, or -1.</summary>
    private static int NextCell(byte[] text, int from) =>
        text.AsSpan(from).IndexOfAny(Boundaries) is >= 0 and var offset ? from + offset + 1 : -1;

    private static bool IsFormula(byte boundary, ReadOnlySpan<byte> rest, char separator)
    {
        rest = rest.TrimStart((byte)'"');
        if (rest is not [(byte)'=' or (byte)'+' or (byte)'-' or (byte)'@', ..] || boundary == separator) return false;
        var cell = rest.IndexOfAny(boundary, (byte)'\r', (byte)'\n') is >= 0 and var end ? rest[..end] : rest;
        if (boundary is (byte)';' or (byte)'\t') return !FormulaGuard.IsNumber(cell);
        // Lists and JSON often have a sign after a comma or line break. Without a call or a link, it cannot do any harm.
        return cell[0] == '=' || cell.ContainsAny("(|!"u8);
    }
}
