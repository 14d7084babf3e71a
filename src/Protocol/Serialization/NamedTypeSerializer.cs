using System.Collections.Concurrent;
using System.Runtime.Serialization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Akka.Actor;
using Akka.Serialization;
using AkkaSerialization = Akka.Serialization.Serialization;

namespace AkkaKv.Protocol;

/// <summary>
/// Serializes an application's own types as JSON, with their configured names (<see cref="NamedTypes"/>) as manifests: events, snapshots,
/// and messages to actors on other nodes. Actor references are written as paths.
/// </summary>
internal sealed class NamedTypeSerializer : SerializerWithStringManifest
{
    /// <summary>The serializer's name in the configuration.</summary>
    public const string Alias = "akkakv-types";

    private readonly NamedTypes _types;
    private readonly LosslessJson _json;
    private readonly ConcurrentDictionary<Type, bool> _readableTypes = [];

    /// <summary>Called by Akka.</summary>
    public NamedTypeSerializer(ExtendedActorSystem system)
        : base(system)
    {
        _types = NamedTypes.From(system.Settings.Config);
        _json = new LosslessJson(new JsonSerializerOptions { Converters = { new ActorRefConverter(system) } });
    }

    /// <summary>The ID is in every stored row and message, so it must never be given to another serializer.</summary>
    public override int Identifier => 4714;

    /// <inheritdoc/>
    public override string Manifest(object o) => EntryOf(o).Name;

    /// <inheritdoc/>
    public override byte[] ToBinary(object obj)
    {
        var entry = EntryOf(obj);
        byte[] bytes;
        try
        {
            bytes = JsonSerializer.SerializeToUtf8Bytes(obj, entry.Type, _json.WriteOptions);
        }
        catch (NotSupportedException e)
        {
            throw new SerializationException(e.Message, e);
        }

        if (!_readableTypes.ContainsKey(obj.GetType()))
        {
            // A type that cannot be deserialized must fail now, not during a recovery.
            FromBinary(bytes, entry.Name);
            _readableTypes[obj.GetType()] = true;
        }

        return bytes;
    }

    /// <inheritdoc/>
    public override object FromBinary(byte[] bytes, string manifest)
    {
        if (_types.Of(manifest) is not { } entry)
            throw new SerializationException($"'{manifest}' is not registered in {NamedTypes.Path}. Add it there with its type.");
        try
        {
            return JsonSerializer.Deserialize(bytes, entry.Type, _json.ReadOptions)
                ?? throw new SerializationException($"The data stored or sent as '{manifest}' is null.");
        }
        catch (Exception e) when (e is JsonException or NotSupportedException)
        {
            throw new SerializationException($"The data stored or sent as '{manifest}' cannot be read as {entry.Type}: {e.Message}", e);
        }
    }

    private NamedType EntryOf(object o) => _types.Of(o.GetType()) ?? throw new SerializationException(NamedTypes.AdviceFor(o.GetType()));

    private sealed class ActorRefConverter(ExtendedActorSystem system) : JsonConverter<IActorRef>
    {
        public override IActorRef Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.GetString() is { Length: > 0 } path ? system.Provider.ResolveActorRef(path) : ActorRefs.Nobody;

        public override void Write(Utf8JsonWriter writer, IActorRef value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.IsNobody() ? "" : AkkaSerialization.SerializedActorPath(value));
    }
}
