using System.Collections.Immutable;
using System.Text;

namespace AkkaKv.Protocol;

/// <summary>
/// Encodes keys and values as UTF-8. A .NET string may contain an unpaired surrogate, which is not valid Unicode. The standard encoders
/// replace all unpaired surrogates with the same character, so distinct keys would collide.
/// </summary>
internal static class UnicodeText
{
    private static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>The text as UTF-8.</summary>
    /// <param name="text">The text.</param>
    /// <param name="what">What the text is, for the error message.</param>
    /// <exception cref="ArgumentException">The text is not valid Unicode.</exception>
    public static byte[] ToUtf8(string text, string what = "text")
    {
        try
        {
            return Strict.GetBytes(text);
        }
        catch (EncoderFallbackException e)
        {
            throw InvalidText(e.Index, what);
        }
    }

    /// <summary>Returns the text, after checking that it can be encoded later.</summary>
    /// <exception cref="ArgumentException">The text is not valid Unicode.</exception>
    public static string Checked(string text, string what = "text")
    {
        // Most text has no surrogates at all, and this search is much faster than encoding.
        if (text.AsSpan().ContainsAnyInRange('\uD800', '\uDFFF')) ToUtf8(text, what);
        return text;
    }

    /// <summary>Returns the texts, after checking each. The default array becomes an empty one.</summary>
    /// <exception cref="ArgumentException">A text is null or not valid Unicode.</exception>
    public static ImmutableArray<string> Checked(ImmutableArray<string> texts, string what)
    {
        if (texts.IsDefault) return [];
        foreach (var text in texts) Checked(text ?? throw new ArgumentException($"A {what} is null."), what);
        return texts;
    }

    /// <summary>The size of the texts as JSON strings with separators, apart from escapes.</summary>
    public static long BytesOf(ImmutableArray<string> texts)
    {
        var bytes = 0L;
        foreach (var text in texts) bytes += Encoding.UTF8.GetByteCount(text) + 3;
        return bytes;
    }

    private static ArgumentException InvalidText(int index, string what) =>
        new($"The {what} is not valid Unicode: it has an unpaired surrogate at index {index}. Pass binary data as bytes.");

    /// <summary>Decodes a key for a log or an error message, replacing control characters.</summary>
    public static string Printable(ReadOnlySpan<byte> key) =>
        string.Concat(Encoding.UTF8.GetString(key).Select(letter => char.IsControl(letter) ? '\ufffd' : letter));
}
