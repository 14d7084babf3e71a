using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Values as JSON.</summary>
internal sealed class JsonValueSerializer(JsonSerializerOptions options, bool isPlain) : AkkaKvSerializer
{
    private readonly StoredJson _json = new(options, isPlain);

    /// <summary>True if the serializer follows only System.Text.Json's own rules.</summary>
    public bool IsPlain => isPlain;

    /// <inheritdoc/>
    public override string ContentType => "application/json";

    /// <inheritdoc/>
    public override void Serialize<T>(IBufferWriter<byte> target, T value)
    {
        var write = _json.WriteOptions;
        using var json = new Utf8JsonWriter(
            target, new JsonWriterOptions { Encoder = write.Encoder, Indented = write.WriteIndented, SkipValidation = true });
        using var scope = BackReferences.Enter();
        JsonSerializer.Serialize(json, value, InfoOf<T>(write));
    }

    /// <inheritdoc/>
    public override T Deserialize<T>(ReadOnlySpan<byte> source)
    {
        var contract = InfoOf<T>(_json.ReadOptions);
        return JsonSerializer.Deserialize(_json.AlignNames(source, contract), contract)!;
    }

    /// <summary>Reads a Redis hash.</summary>
    public T DeserializeHash<T>(ReadOnlyMemory<byte> hash) => Deserialize<T>(HashMapping.ToJson(hash, InfoOf<T>(_json.ReadOptions)).Span);

    /// <summary>Writes a value into a Redis hash, and returns the new hash.</summary>
    public byte[] SerializeHash<T>(T value, ReadOnlyMemory<byte> hash)
    {
        var json = new ArrayBufferWriter<byte>();
        Serialize(json, value);
        return HashMapping.FromJson(json.WrittenMemory, InfoOf<T>(_json.ReadOptions), hash);
    }

    /// <summary>Writes a value as its runtime type. Returns null if no metadata was generated for that type.</summary>
    public string? TrySerializeObject(object value)
    {
        if (!_json.WriteOptions.TryGetTypeInfo(value.GetType(), out var contract)) return null;
        using var scope = BackReferences.Enter();
        return JsonSerializer.Serialize(value, contract);
    }

    public static string MissingMetadata(Type type) =>
        $"No JSON metadata was generated for {type}. Add [JsonSerializable(typeof({type.Name}))] to a "
        + "JsonSerializerContext, and set AkkaKvOptions.Serializer = AkkaKvSerializer.Json(ThatContext.Default.Options).";

    private static JsonTypeInfo<T> InfoOf<T>(JsonSerializerOptions options)
    {
        try
        {
#if NET11_0_OR_GREATER
            return options.GetTypeInfo<T>();
#else
            return (JsonTypeInfo<T>)options.GetTypeInfo(typeof(T));
#endif
        }
        catch (NotSupportedException e)
        {
            throw new NotSupportedException(MissingMetadata(typeof(T)), e);
        }
    }
}
