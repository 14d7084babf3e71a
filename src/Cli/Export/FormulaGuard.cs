using System.Buffers.Text;

namespace AkkaKv.Cli;

/// <summary>
/// Prevents CSV formula injection by prefixing formula-like text with an apostrophe, which import removes. Numbers such as <c>-5</c> are
/// not escaped. <see cref="InnerFormulaGuard"/> handles the rest of the field.
/// </summary>
internal static class FormulaGuard
{
    /// <summary>The characters that can start a formula, according to OWASP.</summary>
    private static ReadOnlySpan<byte> Starts => "=+-@\t\r\n"u8;

    public static byte[] Add(byte[] text, char separator) =>
        InnerFormulaGuard.Add(IsLikeFormula(text) && !IsNumber(text) ? [(byte)'\'', .. text] : text, separator);

    public static byte[] Remove(byte[] text) =>
        InnerFormulaGuard.Remove(text is [(byte)'\'', ..] && IsLikeFormula(text) ? text[1..] : text);

    public static bool IsNumber(ReadOnlySpan<byte> text) =>
        Utf8Parser.TryParse(text, out double _, out var length) && length == text.Length;

    /// <summary>Also true for escaped text, so that an apostrophe in the original value survives a round trip.</summary>
    private static bool IsLikeFormula(ReadOnlySpan<byte> text)
    {
        text = text.TrimStart((byte)'\'');
        return !text.IsEmpty && Starts.Contains(text[0]);
    }
}
