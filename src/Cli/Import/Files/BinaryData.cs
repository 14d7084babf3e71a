using System.Buffers;
using System.Text.Unicode;

namespace AkkaKv.Cli;

/// <summary>Tells binary data from text, whatever the text's encoding.</summary>
/// <remarks>
/// Binary bytes alone do not make a file binary, because TSV and CSV can hold them in values. They do if they are outside a valid record.
/// </remarks>
internal static class BinaryData
{
    /// <summary>The control characters, except whitespace, the DOS end-of-file mark and the escape of terminal colors.</summary>
    private static readonly SearchValues<byte> Controls = SearchValues.Create(
        [.. Enumerable.Range(0, ' ').Where(code => code is not ((>= '\t' and <= '\r') or 0x1a or 0x1b)).Select(code => (byte)code)]);

    /// <summary>True if the bytes are not text. An occasional control character in valid UTF-8 is still text.</summary>
    public static bool IsIn(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IndexOf((ReadOnlySpan<byte>)[0xff, 0xff, 0xff, 0xff]) >= 0) return true;
        if (!bytes.ContainsAny(Controls)) return false;
        return bytes.Contains((byte)0) || !Utf8.IsValid(bytes) || bytes.CountAny(Controls) >= bytes.Length / 4;
    }

    /// <param name="what">A clause that names the file and the place.</param>
    public static CliException Failure(string what) => new(
        ExitCode.Failed,
        what + ".",
        "Import reads JSON, CSV and TSV. Use `akkakv put KEY --file FILE` to store a file as one value, "
        + "or --format tsv if the file is an export with binary keys.",
        "BadInput");
}
