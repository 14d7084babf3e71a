using Akka.Actor;
using AkkaKv.Protocol.PersistenceWire;
using Google.Protobuf;
using AkkaSerialization = Akka.Serialization.Serialization;

namespace AkkaKv.Protocol;

/// <summary>Encodes and decodes the application's objects, with the serializers that its actor system binds to them.</summary>
internal sealed class PayloadCodec(ExtendedActorSystem system)
{
    /// <summary>
    /// Encodes an object. Throws the serializer's exceptions, and <see cref="ArgumentException"/> for a string that is not valid Unicode.
    /// </summary>
    public Payload Encode(object payload)
    {
        // Akka's serializer would silently replace invalid characters.
        if (payload is string text) UnicodeText.Checked(text);
        var serializer = system.Serialization.FindSerializerFor(payload);
        // Writes actor references with this system's address, so that other systems can resolve them.
        var bytes = AkkaSerialization.WithTransport(system, (serializer, payload), state => state.serializer.ToBinary(state.payload));
        return new Payload
        {
            SerializerId = serializer.Identifier,
            Manifest = AkkaSerialization.ManifestFor(serializer, payload),
            Data = UnsafeByteOperations.UnsafeWrap(bytes),
        };
    }

    /// <summary>Decodes an object. Throws the serializer's exceptions, and fails if no serializer has that ID.</summary>
    public object Decode(Payload payload) =>
        system.Serialization.Deserialize(payload.Data.ToByteArray(), payload.SerializerId, payload.Manifest);
}
