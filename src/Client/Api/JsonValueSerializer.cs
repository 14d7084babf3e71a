using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Values as JSON.</summary>
internal sealed class JsonValueSerializer(JsonSerializerOptions options) : AkkaKvSerializer
{
    private readonly LosslessJson _json = new(options);

    /// <inheritdoc/>
    public override string ContentType => "application/json";

    /// <inheritdoc/>
    public override void Serialize<T>(IBufferWriter<byte> target, T value)
    {
        var write = _json.WriteOptions;
        using var json = new Utf8JsonWriter(
            target, new JsonWriterOptions { Encoder = write.Encoder, Indented = write.WriteIndented, SkipValidation = true });
        JsonSerializer.Serialize(json, value, InfoOf<T>(write));
    }

    /// <inheritdoc/>
    public override T Deserialize<T>(ReadOnlySpan<byte> source) => JsonSerializer.Deserialize(source, InfoOf<T>(_json.ReadOptions))!;

    private static JsonTypeInfo<T> InfoOf<T>(JsonSerializerOptions options)
    {
        try
        {
            return (JsonTypeInfo<T>)options.GetTypeInfo(typeof(T));
        }
        catch (NotSupportedException e)
        {
            throw new NotSupportedException(
                $"No JSON metadata was generated for {typeof(T)}. Add [JsonSerializable(typeof({typeof(T).Name}))] to a "
                + "JsonSerializerContext, and set AkkaKvOptions.Serializer = AkkaKvSerializer.Json(ThatContext.Default.Options).",
                e);
        }
    }
}
