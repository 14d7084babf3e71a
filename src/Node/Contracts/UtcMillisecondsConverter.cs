using System.Text.Json;
using System.Text.Json.Serialization;

namespace AkkaKv.Node;

/// <summary>Writes times as <c>2026-01-31T12:00:00.000Z</c>. The default converter writes an offset and trims zeros.</summary>
internal sealed class UtcMillisecondsConverter : JsonConverter<DateTimeOffset>
{
    public override DateTimeOffset Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.GetDateTimeOffset();

    public override void Write(Utf8JsonWriter writer, DateTimeOffset value, JsonSerializerOptions options) =>
        writer.WriteStringValue(ApiJson.FormatTime(value.ToUnixTimeMilliseconds()));
}
