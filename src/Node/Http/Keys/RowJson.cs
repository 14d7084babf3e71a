using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Writes the JSON of the <c>/kv</c> routes directly, without intermediate objects. <see cref="KeyResponse"/> describes the format.
/// </summary>
internal static class RowJson
{
    /// <summary>A thread keeps its buffer for the next object only up to this size.</summary>
    private const int KeptBufferBytes = 16 * 1024;

    /// <summary>This thread's writer and its buffer; null while they are in use.</summary>
    [ThreadStatic]
    private static (Utf8JsonWriter, ArrayBufferWriter<byte>)? _spare;

    /// <summary>Returns a JSON object whose properties are written by the callback.</summary>
    public static byte[] Object(Action<Utf8JsonWriter> content)
    {
        var (writer, buffer) = _spare ?? NewWriter();
        _spare = null;
        writer.WriteStartObject();
        content(writer);
        writer.WriteEndObject();
        writer.Flush();
        var json = buffer.WrittenSpan.ToArray();
        writer.Reset();
        buffer.ResetWrittenCount();
        if (buffer.Capacity <= KeptBufferBytes) _spare = (writer, buffer);
        return json;
    }

    /// <summary>Writes a key with its value, or with its siblings.</summary>
    public static void Row(Utf8JsonWriter json, ReadOnlyMemory<byte> key, Found found, bool withContentType, ValueFormat format)
    {
        ApiJson.WriteBytes(json, "key", key.Span);
        if (found.Versions.Length == 1)
        {
            Version(json, found.Versions[0], withContentType, format);
            return;
        }

        json.WriteStartArray("siblings");
        foreach (var version in found.Versions)
        {
            json.WriteStartObject();
            Version(json, version, withContentType, format);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    public static void Value(Utf8JsonWriter json, ReadOnlySpan<byte> value, ValueFormat format)
    {
        if (format == ValueFormat.Omitted) return;
        if (format == ValueFormat.Text || !IsJson(value))
        {
            ApiJson.WriteBytes(json, "value", value);
            return;
        }

        json.WritePropertyName("json");
        json.WriteRawValue(OnOneLine(value), skipInputValidation: true);
    }

    /// <summary>
    /// A line break would end a row of a listing or an event of a watch. In valid JSON, CR and LF occur only between tokens, and the
    /// Unicode line breaks only in strings.
    /// </summary>
    private static string OnOneLine(ReadOnlySpan<byte> json) => Encoding.UTF8.GetString(json)
        .Replace('\n', ' ')
        .Replace('\r', ' ')
        .Replace("\u0085", @"\u0085", StringComparison.Ordinal)
        .Replace("\u2028", @"\u2028", StringComparison.Ordinal)
        .Replace("\u2029", @"\u2029", StringComparison.Ordinal);

    /// <summary>The remaining TTL of a value in seconds, with millisecond precision.</summary>
    public static decimal SecondsOf(VersionedValue version) => (decimal)(version.TimeToLive?.TotalMilliseconds ?? 0) / 1000;

    /// <summary>True for exactly one JSON value, within the reader's default depth of 64.</summary>
    private static bool IsJson(ReadOnlySpan<byte> value)
    {
        if (!Utf8.IsValid(value)) return false;
        var reader = new Utf8JsonReader(value);
        try
        {
            return reader.Read() && reader.TrySkip() && !reader.Read();
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private static (Utf8JsonWriter, ArrayBufferWriter<byte>) NewWriter()
    {
        var buffer = new ArrayBufferWriter<byte>();
        return (new Utf8JsonWriter(buffer, ApiJson.WriterOptions), buffer);
    }

    private static void Version(Utf8JsonWriter json, VersionedValue version, bool withContentType, ValueFormat format)
    {
        if (version.IsDeleted) json.WriteBoolean("deleted", true);
        else Value(json, version.Value.Span, format);
        json.WriteString("version", version.Version);
        if (version.ExpiresAtUnixMilliseconds is { } end)
        {
            json.WriteString("expiresAt", ApiJson.FormatTime(end));
            json.WriteNumber("ttl", SecondsOf(version));
        }

        if (withContentType && version.ContentType.Length > 0) json.WriteString("contentType", version.ContentType);
    }
}
