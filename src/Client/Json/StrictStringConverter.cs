using System.Text.Json;
using System.Text.Json.Serialization;

namespace AkkaKv.Protocol;

/// <summary>Rejects strings with an unpaired surrogate, which System.Text.Json would replace with U+FFFD.</summary>
internal sealed class StrictStringConverter : JsonConverter<string>
{
    /// <inheritdoc/>
    public override string? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => reader.GetString();

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
        writer.WriteStringValue(UnicodeText.Checked(value));

    /// <inheritdoc/>
    public override void WriteAsPropertyName(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
        writer.WritePropertyName(UnicodeText.Checked(options.DictionaryKeyPolicy?.ConvertName(value) ?? value));
}
