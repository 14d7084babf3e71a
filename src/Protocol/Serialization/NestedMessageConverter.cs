using Akka.Actor;
using Akka.Serialization;
using Newtonsoft.Json;
using Newtonsoft.Json.Linq;

namespace AkkaKv.Protocol;

/// <summary>
/// Lets an application's own messages contain requests, replies, keys, values and contexts. By itself, Akka's default JSON serializer
/// turns every <see cref="ReadOnlyMemory{T}"/> into an empty one.
/// </summary>
/// <remarks>The names of this type and of its surrogate appear in configuration and in stored events, so they must not change.</remarks>
internal sealed class NestedMessageConverter(ExtendedActorSystem system) : JsonConverter
{
    /// <inheritdoc/>
    /// <remarks>Reading selects a converter by the declared type, and any <see cref="object"/> member may hold a message.</remarks>
    public override bool CanConvert(Type objectType) => objectType == typeof(object) || IsBinary(objectType);

    /// <inheritdoc/>
    public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer)
    {
        if (value is null || !IsBinary(value.GetType()))
        {
            ObjectConverterOf(serializer).WriteJson(writer, value, serializer);
            return;
        }

        SerializerWithStringManifest inner = value is IProtocolMessage ? new ProtocolSerializer(system) : new EnvelopeSerializer(system);
        serializer.Serialize(writer, new Surrogate(inner.Identifier, inner.Manifest(value), Convert.ToBase64String(inner.ToBinary(value))));
    }

    /// <inheritdoc/>
    public override object? ReadJson(JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer)
    {
        var value = objectType == typeof(object)
            ? ObjectConverterOf(serializer).ReadJson(reader, objectType, existingValue, serializer)
            : ReadDeclared(reader, objectType, serializer);
        return value is Surrogate surrogate
            ? system.Serialization.Deserialize(Convert.FromBase64String(surrogate.Body), (int)surrogate.SerializerId, surrogate.Manifest)
            : value;
    }

    /// <summary>Returns a surrogate, or the member itself if its event was stored without this converter.</summary>
    private static object? ReadDeclared(JsonReader reader, Type type, JsonSerializer serializer)
    {
        var value = serializer.Deserialize(reader);
        // With encode-type-names off, only the members tell the two apart.
        return value is JObject json ? json.ToObject(json.ContainsKey(nameof(Surrogate.Manifest)) ? typeof(Surrogate) : type) : value;
    }

    private static bool IsBinary(Type type) =>
        type.IsAssignableTo(typeof(IProtocolMessage)) || EnvelopeSerializer.Types.Contains(type) || type == typeof(ReadOnlyMemory<byte>?);

    /// <summary>The converter that Akka would otherwise use, which restores actor references and numbers.</summary>
    private static JsonConverter ObjectConverterOf(JsonSerializer serializer) =>
        serializer.Converters.FirstOrDefault(converter => converter is not NestedMessageConverter && converter.CanConvert(typeof(object)))
        ?? throw new JsonSerializationException("A member of type object cannot be read without type names. Turn on encode-type-names.");

    /// <summary>The ID is a <see cref="long"/>, because Akka wraps every <see cref="int"/> in an object.</summary>
    private sealed record Surrogate(long SerializerId, string Manifest, string Body);
}
