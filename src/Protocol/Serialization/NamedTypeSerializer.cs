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

    /// <summary>The setting that selects System.Text.Json's own rules.</summary>
    public const string PlainJsonPath = "akka.persistence.akkakv.plain-json";

    private readonly NamedTypes _types;
    private readonly bool _isPlain;
    private readonly StoredJson _json;
    private readonly ConcurrentDictionary<Type, bool> _readableTypes = [];

    /// <summary>Called by Akka.</summary>
    public NamedTypeSerializer(ExtendedActorSystem system)
        : base(system)
    {
        _types = NamedTypes.From(system.Settings.Config);
        _isPlain = StoredJson.IsPlainByDefault || system.Settings.Config.GetBoolean(PlainJsonPath);
        // Named types have always included their fields.
        var options = new JsonSerializerOptions { IncludeFields = _isPlain, Converters = { new ActorRefConverter(system) } };
        _json = new StoredJson(options, _isPlain);
    }

    /// <summary>The ID is in every stored row and message, so it must never be given to another serializer.</summary>
    public override int Identifier => 4714;

    /// <inheritdoc/>
    public override string Manifest(object o) => EntryOf(o).Name;

    /// <inheritdoc/>
    public override byte[] ToBinary(object obj)
    {
        var entry = EntryOf(obj);
        var bytes = Serialize(obj, entry);
        if (!_readableTypes.ContainsKey(obj.GetType()))
        {
            // A type that cannot be deserialized must fail now, not during a recovery.
            var copy = FromBinary(bytes, entry.Name);
            // Plain JSON has no other check. An object whose JSON changes by itself, for example with the time, cannot be compared.
            if (_isPlain && !bytes.SequenceEqual(Serialize(copy, entry)) && bytes.SequenceEqual(Serialize(obj, entry)))
                throw new SerializationException($"{obj.GetType()} loses content as JSON. Add a setter or a constructor parameter.");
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

    private byte[] Serialize(object obj, NamedType entry)
    {
        using var scope = BackReferences.Enter();
        try
        {
            return JsonSerializer.SerializeToUtf8Bytes(obj, entry.Type, _json.WriteOptions);
        }
        catch (NotSupportedException e)
        {
            throw new SerializationException(e.Message, e);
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
