using System.Text;

namespace AkkaKv.Cli;

internal enum FormatKind
{
    /// <summary>JSON objects: one per line, in an array, or indented.</summary>
    Json,

    /// <summary>Lines of key, separator and value. There is no quoting, and all bytes are preserved.</summary>
    Tsv,

    /// <summary>A table with a header row and optionally quoted fields.</summary>
    Csv,
}

/// <summary>The file format that the user specified.</summary>
/// <param name="Kind">The format.</param>
/// <param name="Separator">The field separator, or null for the default.</param>
internal sealed record RecordFormat(FormatKind Kind, string? Separator = null)
{
    public static RecordFormat Json { get; } = new(FormatKind.Json);

    /// <summary>True if the user specified only a separator, not the format.</summary>
    public bool IsImplied { get; init; }

    /// <summary>The bytes between key and value in plain lines.</summary>
    public byte[] SeparatorBytes => Encoding.UTF8.GetBytes(Separator ?? "\t");
}
