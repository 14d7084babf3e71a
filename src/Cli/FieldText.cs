using System.Buffers;
using System.Text;

namespace AkkaKv.Cli;

/// <summary>Formats a key or value as one field of a tab-separated line. Different bytes never give the same field.</summary>
/// <remarks>
/// To decode a field, check for the prefix <c>base64:</c>. Otherwise read from left to right: <c>\t</c>, <c>\r</c>, <c>\n</c> and
/// <c>\\</c> are escapes, and any other backslash stands for itself. Text that these rules do not affect is therefore printed unchanged.
/// </remarks>
internal static class FieldText
{
    private const string Base64Prefix = "base64:";

    private static readonly SearchValues<string> NeedsEscapes =
        SearchValues.Create(["\t", "\r", "\n", @"\t", @"\r", @"\n", @"\\"], StringComparison.Ordinal);

    /// <summary>Some programs also split lines at these characters.</summary>
    private static readonly SearchValues<char> RareLineBreaks = SearchValues.Create("\v\f\u2028\u2029");

    public static string Of(ReadOnlySpan<byte> bytes) =>
        KvJson.IsPrintable(bytes) && Encoding.UTF8.GetString(bytes) is var text
        && !text.StartsWith(Base64Prefix, StringComparison.Ordinal) && !text.AsSpan().ContainsAny(RareLineBreaks)
            ? Escape(text)
            : Base64Of(bytes);

    public static string Base64Of(ReadOnlySpan<byte> bytes) => Base64Prefix + Convert.ToBase64String(bytes);

    public static string Escape(string text) => !text.AsSpan().ContainsAny(NeedsEscapes)
        ? text
        : new StringBuilder(text).Replace(@"\", @"\\").Replace("\t", @"\t").Replace("\r", @"\r").Replace("\n", @"\n").ToString();
}
