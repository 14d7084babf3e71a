using System.Text;

namespace AkkaKv.Protocol;

/// <summary>
/// Encodes text as UTF-8 for keys and values. A .NET string may contain half of a surrogate pair, which is not valid Unicode. The usual encoders
/// replace every such half with the same character, so that different keys would become the same.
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
            throw Refusal(e.Index, what);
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

    private static ArgumentException Refusal(int index, string what) =>
        new($"The {what} is not valid Unicode: half of a surrogate pair stands alone at index {index}. Pass data that is not text as bytes.");
}
