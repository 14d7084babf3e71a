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
    public override void Serialize<T>(IBufferWriter<byte> target, T value) => Serialize(target, value, _json.WriteOptions);

    /// <summary>Writes the same JSON, even if it loses data.</summary>
    public void SerializeUnchecked<T>(IBufferWriter<byte> target, T value) => Serialize(target, value, _json.ReadOptions);

    /// <inheritdoc/>
    public override T Deserialize<T>(ReadOnlySpan<byte> source)
    {
        var contract = ContractOf<T>();
        return JsonSerializer.Deserialize(_json.AlignNames(source, contract), contract)!;
    }

    /// <summary>The contract by which a type is read.</summary>
    public JsonTypeInfo<T> ContractOf<T>() => InfoOf<T>(_json.ReadOptions);

    /// <summary>Returns a copy of a document, with the names by which a type reads its members.</summary>
    public byte[] AlignNames<T>(ReadOnlySpan<byte> json) => _json.AlignNames(json, ContractOf<T>()).ToArray();

    /// <summary>Returns the JSON from which a type reads a Redis hash.</summary>
    public ReadOnlyMemory<byte> HashToJson<T>(ReadOnlyMemory<byte> hash) => HashMapping.ToJson(hash, ContractOf<T>());

    /// <summary>Writes a type's JSON into a Redis hash, and returns the new hash.</summary>
    public byte[] JsonToHash<T>(ReadOnlyMemory<byte> json, ReadOnlyMemory<byte> hash)
    {
        // The hash has its own spelling of the outermost names.
        if (JsonTree.TryParse(json, AlignNames<T>(json.Span)) is { Kind: JsonValueKind.Object } document)
            json = JsonTree.ObjectOf(document.Members.Select(member => member with { StoredName = member.Name })).ToUtf8();
        return HashMapping.FromJson(json, ContractOf<T>(), hash);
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

    private static void Serialize<T>(IBufferWriter<byte> target, T value, JsonSerializerOptions options)
    {
        using var json = new Utf8JsonWriter(
            target, new JsonWriterOptions { Encoder = options.Encoder, Indented = options.WriteIndented, SkipValidation = true });
        using var scope = BackReferences.Enter();
        JsonSerializer.Serialize(json, value, InfoOf<T>(options));
    }

    private static JsonTypeInfo<T> InfoOf<T>(JsonSerializerOptions options)
    {
        try
        {
            return options.GetTypeInfo<T>();
        }
        catch (NotSupportedException e)
        {
            throw new NotSupportedException(MissingMetadata(typeof(T)), e);
        }
    }
}
