using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Keys as text.</summary>
internal static class KeyText
{
    /// <summary>The bytes of a key.</summary>
    /// <exception cref="ArgumentException">The key is null, or no Unicode text.</exception>
    public static ReadOnlyMemory<byte> ToBytes(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return UnicodeText.ToUtf8(key, nameof(key));
    }

    /// <summary>The text of a key; bytes that are none appear as hexadecimal digits.</summary>
    public static string Of(ReadOnlyMemory<byte> key) =>
        System.Text.Unicode.Utf8.IsValid(key.Span)
            ? Encoding.UTF8.GetString(key.Span)
            : "0x" + Convert.ToHexString(key.Span).ToLowerInvariant();
}
