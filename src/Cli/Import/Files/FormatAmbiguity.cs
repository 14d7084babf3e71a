using System.Text;
using System.Text.Unicode;

namespace AkkaKv.Cli;

/// <summary>Evidence that a file of key-value lines may be in a different format.</summary>
/// <param name="Evidence">The evidence, as text that follows the file name.</param>
/// <param name="NextStep">The option that selects each interpretation.</param>
internal sealed record FormatAmbiguity(string Evidence, string NextStep)
{
    /// <param name="lines">The file's first non-blank lines.</param>
    /// <param name="separator">The separator between key and value.</param>
    public static FormatAmbiguity? Of(List<HeadLine> lines, byte[] separator)
    {
        if (lines.Find(line => !Utf8.IsValid(line.Bytes)) is { Number: > 0 } foreign && lines.TrueForAll(line => IsText(line.Bytes)))
        {
            return new FormatAmbiguity(
                $":{foreign.Number} is not UTF-8.",
                "Specify an encoding, such as --encoding windows-1252, or use --format tsv to keep the raw bytes.");
        }

        var cells = lines.ConvertAll(line => Cut(line, separator));
        if (cells.Find(cell => IsQuoted(cell.Key) || IsQuoted(cell.Value)) is { Number: > 0 } quoted)
        {
            return new FormatAmbiguity(
                $":{quoted.Number} has a key or value in quotes.",
                "Use --format csv to remove the quotes, or --format tsv to keep them.");
        }

        var columns = lines.Select(line => line.Bytes.AsSpan().Count(separator) + 1).Distinct().ToList();
        return lines.Count > 1 && columns is [> 2]
            ? new FormatAmbiguity(
                $" has {columns[0]} columns in each line.",
                "Use --format tsv to store everything after the first column as the value, or --key NAME if there is a header. "
                + "Otherwise, name the columns with --columns.")
            : null;
    }

    /// <summary>True if the lines must come from a spreadsheet: all cells are quoted, or all lines end in an empty third cell.</summary>
    public static bool IsTable(List<HeadLine> lines, byte[] separator) =>
        lines.Count > 1 && lines.ConvertAll(line => Cut(line, separator)) is var cells
        && (cells.TrueForAll(cell => IsQuoted(cell.Key) && IsQuoted(cell.Value))
            || cells.TrueForAll(cell =>
                cell.Value.Length > 0 && cell.Value.AsSpan().IndexOf(separator) == cell.Value.Length - separator.Length));

    private static (int Number, byte[] Key, byte[] Value) Cut(HeadLine line, byte[] separator)
    {
        var text = line.Bytes is [.., (byte)'\r'] ? line.Bytes[..^1] : line.Bytes;
        var at = text.AsSpan().IndexOf(separator);
        return at < 0 ? (line.Number, text, []) : (line.Number, text[..at], text[(at + separator.Length)..]);
    }

    private static bool IsText(ReadOnlySpan<byte> line) =>
        line.IndexOfAnyInRange<byte>(0x00, 0x08) < 0 && line.IndexOfAnyInRange<byte>(0x0e, 0x1f) < 0;

    /// <summary>True if the cell is quoted as in CSV, with inner quotes doubled. The closing quote may be on a later line.</summary>
    private static bool IsQuoted(byte[] cell)
    {
        if (cell is not [(byte)'"', ..])
            return false;
        var inside = Encoding.Latin1.GetString(cell[1..]).Replace("\"\"", "", StringComparison.Ordinal);
        return inside.IndexOf('"', StringComparison.Ordinal) is var end && (end < 0 || end == inside.Length - 1);
    }
}
