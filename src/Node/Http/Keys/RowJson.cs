using System.Buffers;
using System.Text.Json;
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
    public static void Row(Utf8JsonWriter json, ReadOnlyMemory<byte> key, Found found, bool withContentType, bool withValues = true)
    {
        ApiJson.WriteBytes(json, "key", key.Span);
        if (found.Versions.Length == 1)
        {
            Version(json, found.Versions[0], withContentType, withValues);
            return;
        }

        json.WriteStartArray("siblings");
        foreach (var version in found.Versions)
        {
            json.WriteStartObject();
            Version(json, version, withContentType, withValues);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    /// <summary>The remaining TTL of a value in seconds, with millisecond precision.</summary>
    public static decimal SecondsOf(VersionedValue version) => (decimal)(version.TimeToLive?.TotalMilliseconds ?? 0) / 1000;

    private static (Utf8JsonWriter, ArrayBufferWriter<byte>) NewWriter()
    {
        var buffer = new ArrayBufferWriter<byte>();
        return (new Utf8JsonWriter(buffer, ApiJson.WriterOptions), buffer);
    }

    private static void Version(Utf8JsonWriter json, VersionedValue version, bool withContentType, bool withValues)
    {
        if (version.IsDeleted) json.WriteBoolean("deleted", true);
        else if (withValues) ApiJson.WriteBytes(json, "value", version.Value.Span);
        json.WriteString("version", version.Version);
        if (version.ExpiresAtUnixMilliseconds is { } end)
        {
            json.WriteString("expiresAt", ApiJson.FormatTime(end));
            json.WriteNumber("ttl", SecondsOf(version));
        }

        if (withContentType && version.ContentType.Length > 0) json.WriteString("contentType", version.ContentType);
    }
}
