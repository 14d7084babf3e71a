using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Converts keys between strings and bytes.</summary>
internal static class KeyText
{
    /// <summary>Encodes a key as UTF-8.</summary>
    /// <exception cref="ArgumentException">The key is null or not valid Unicode.</exception>
    public static ReadOnlyMemory<byte> ToBytes(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return UnicodeText.ToUtf8(key, nameof(key));
    }

    /// <summary>Formats a key as text, or as hexadecimal if it is not valid UTF-8.</summary>
    public static string Of(ReadOnlyMemory<byte> key) =>
        System.Text.Unicode.Utf8.IsValid(key.Span)
            ? Encoding.UTF8.GetString(key.Span)
            : "0x" + Convert.ToHexString(key.Span).ToLowerInvariant();
}
