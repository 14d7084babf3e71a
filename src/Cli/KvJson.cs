using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>
/// Reads and writes keys and values in the CLI's JSON input and output, following <see cref="ApiJson"/>, and formats them for messages.
/// </summary>
internal static class KvJson
{
    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public static void Write(Stream stream, Action<Utf8JsonWriter> write)
    {
        using var writer = new Utf8JsonWriter(stream, ApiJson.WriterOptions);
        write(writer);
    }

    public static void WriteBytes(this Utf8JsonWriter writer, string name, ReadOnlySpan<byte> bytes) =>
        ApiJson.WriteBytes(writer, name, bytes);

    /// <summary>Reads the property <paramref name="name"/> or its base64 variant. Returns null if both are missing.</summary>
    /// <exception cref="FormatException">Both are present, or the value is invalid.</exception>
    public static byte[]? ReadBytes(this JsonElement element, string name)
    {
        var hasText = element.TryGetProperty(name, out var text);
        var has64 = element.TryGetProperty(name + "64", out var base64);
        if (hasText && has64)
            throw new FormatException($"both \"{name}\" and \"{name}64\" are given");
        if (!hasText && !has64)
            return null;
        var given = hasText ? text : base64;
        if (given.ValueKind != JsonValueKind.String)
            throw new FormatException($"\"{(hasText ? name : name + "64")}\" is not a string");
        try
        {
            return hasText ? StrictUtf8.GetBytes(text.GetString()!) : base64.GetBytesFromBase64();
        }
        catch (Exception error) when (error is FormatException or InvalidOperationException or EncoderFallbackException)
        {
            throw new FormatException(hasText ? $"\"{name}\" is not valid Unicode text" : $"\"{name}64\" is not base64", error);
        }
    }

    /// <summary>Formats bytes for a message: printable text in quotes, anything else as base64. Long values are truncated.</summary>
    public static string Display(ReadOnlySpan<byte> bytes, int limitBytes = 100)
    {
        var more = bytes.Length > limitBytes ? $"... ({bytes.Length:N0} bytes)" : "";
        if (IsPrintable(bytes))
            return $"'{ReadableText.Of(FieldText.Escape(Encoding.UTF8.GetString(bytes[..Math.Min(bytes.Length, limitBytes)])))}{more}'";
        return FieldText.Base64Of(bytes[..Math.Min(bytes.Length, limitBytes)]) + more;
    }

    public static bool IsPrintable(ReadOnlySpan<byte> bytes) =>
        Utf8.IsValid(bytes)
        && !bytes.ContainsAnyInRange<byte>(0x00, 0x08)
        && !bytes.ContainsAnyInRange<byte>(0x0e, 0x1f)
        && !bytes.Contains<byte>(0x7f)
        && !ContainsC1Controls(bytes);

    /// <summary>Detects the C1 control characters U+0080 to U+009F, which take two bytes in UTF-8. Terminals interpret them too.</summary>
    private static bool ContainsC1Controls(ReadOnlySpan<byte> bytes)
    {
        for (var at = bytes.IndexOf((byte)0xc2); at >= 0 && at + 1 < bytes.Length;)
        {
            if (bytes[at + 1] <= 0x9f)
                return true;
            var next = bytes[(at + 1)..].IndexOf((byte)0xc2);
            at = next < 0 ? -1 : at + 1 + next;
        }

        return false;
    }
}
