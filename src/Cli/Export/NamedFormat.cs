using System.IO.Compression;

namespace AkkaKv.Cli;

/// <summary>Selects the format and compression by file extension.</summary>
internal static class NamedFormat
{
    /// <exception cref="CliException">The extension names an unsupported format.</exception>
    public static RecordFormat Of(string? path)
    {
        var name = Path.GetExtension(path) is ".gz" or ".zst" ? Path.GetFileNameWithoutExtension(path) : path;
        return Path.GetExtension(name)?.ToLowerInvariant() switch
        {
            ".csv" => new RecordFormat(FormatKind.Csv),
            ".tsv" => new RecordFormat(FormatKind.Tsv),
            ".xlsx" or ".xls" or ".ods" =>
                throw CliException.Usage("Workbook formats are not supported.", "Export to a .csv file instead."),
            _ => RecordFormat.Json,
        };
    }

    /// <summary>Returns a compressing stream, which must be disposed to complete the output, or null for no compression.</summary>
    public static Stream? Compress(Stream target, string? path) => Path.GetExtension(path) switch
    {
        ".gz" => new GZipStream(target, CompressionLevel.Optimal, leaveOpen: true),
        ".zst" => new ZstandardStream(target, CompressionLevel.Optimal, leaveOpen: true),
        _ => null,
    };
}
