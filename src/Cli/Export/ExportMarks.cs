using System.Buffers;
using System.Text;

namespace AkkaKv.Cli;

internal enum ExportMark
{
    None,

    /// <summary>An export of several records begins here, so a <see cref="Last"/> mark must follow.</summary>
    First,

    Last,
}

/// <summary>Marks the start and the end of an export, so that import can tell whether it was truncated.</summary>
/// <remarks>
/// The marks are spaces and quotes that have no meaning in their format, so other programs and earlier releases ignore them. A program
/// that rewrites the file removes both marks, and the file then counts as handwritten.
/// </remarks>
internal static class ExportMarks
{
    private const int FirstSpaces = 7;
    private const int LastSpaces = 9;

    /// <summary>Control characters, spaces, quotes and the common separators.</summary>
    private static readonly SearchValues<byte> QuotedBytes =
        SearchValues.Create([.. Enumerable.Range(0, ' ' + 1).Select(code => (byte)code), .. "\",;|"u8]);

    /// <summary>In JSON Lines, these spaces precede a record's closing brace. In TSV, they form a blank line.</summary>
    public static byte[] SpacesOf(ExportMark mark) => mark switch
    {
        ExportMark.First => Encoding.ASCII.GetBytes(new string(' ', FirstSpaces)),
        ExportMark.Last => Encoding.ASCII.GetBytes(new string(' ', LastSpaces)),
        _ => [],
    };

    public static ExportMark OfJsonLine(ReadOnlySpan<byte> line)
    {
        line = line.TrimEnd(" \t\r"u8);
        if (line is not [.., (byte)' ', (byte)'}']) return ExportMark.None;
        // A handwritten file may align its braces, but then it has other spaces too.
        var isCompact = line.IndexOf("\",\"value"u8) > 0 || line.IndexOf("\",\"siblings\":"u8) > 0
            || line.IndexOf("\",\"deleted\":"u8) > 0;
        if (!isCompact || !(line.StartsWith("{\"key\":\""u8) || line.StartsWith("{\"key64\":\""u8))) return ExportMark.None;
        return OfSpaces(line.Length - 1 - line[..^1].TrimEnd((byte)' ').Length);
    }

    public static ExportMark OfPlainLine(ReadOnlySpan<byte> line)
    {
        line = line.TrimEnd((byte)'\r');
        return line.ContainsAnyExcept((byte)' ') ? ExportMark.None : OfSpaces(line.Length);
    }

    /// <summary>In CSV, the first mark is a header in which only the last name is quoted.</summary>
    public static ExportMark OfCsvHeader(ReadOnlySpan<byte> row) =>
        row.StartsWith("key"u8) && row.TrimEnd("\r\n"u8).EndsWith("\"expiresAt\""u8) && row.Count((byte)'"') == 2
            ? ExportMark.First
            : ExportMark.None;

    /// <summary>In CSV, the last mark is a pair of needless quotes around the row's expiration time or its key.</summary>
    public static ExportMark OfCsvRow(ReadOnlySpan<byte> row, ReadOnlySpan<byte> key, char separator) =>
        row.TrimEnd("\r\n"u8) is [.., (byte)'"'] || (row is [(byte)'"', ..] && IsNeverQuoted(key, separator))
            ? ExportMark.Last
            : ExportMark.None;

    /// <summary>True if CSV does not need quotes around the cell.</summary>
    public static bool IsNeverQuoted(ReadOnlySpan<byte> cell, char separator) =>
        cell is [var first, ..] && char.IsAsciiLetterOrDigit((char)first) && Ascii.IsValid(cell[^1])
        && !cell.ContainsAny(QuotedBytes) && !cell.Contains((byte)separator);

    private static ExportMark OfSpaces(int count) => count switch
    {
        FirstSpaces => ExportMark.First,
        LastSpaces => ExportMark.Last,
        _ => ExportMark.None,
    };
}
