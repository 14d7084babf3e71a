using System.Globalization;
using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;

namespace AkkaKv.Protocol;

/// <summary>
/// An Akka serializer for <see cref="ProtocolCodec"/>. The manifest is the numeric message kind, which keeps envelopes small and remains
/// valid if a type is renamed.
/// </summary>
internal sealed class ProtocolSerializer : SerializerWithStringManifest
{
    /// <summary>The serializer's ID on the wire. Akka reserves IDs up to 100.</summary>
    public const int SerializerId = 4711;

    /// <summary>Called by Akka.</summary>
    public ProtocolSerializer(ExtendedActorSystem system)
        : base(system)
    {
    }

    /// <inheritdoc/>
    public override int Identifier => SerializerId;

    /// <inheritdoc/>
    public override string Manifest(object o) => ((int)ProtocolCodec.KindOf(Message(o))).ToString(CultureInfo.InvariantCulture);

    /// <inheritdoc/>
    public override byte[] ToBinary(object obj) => AnnotatedCodec.Encode(Message(obj));

    /// <inheritdoc/>
    public override object FromBinary(byte[] bytes, string manifest)
    {
        if (!int.TryParse(manifest, NumberStyles.None, CultureInfo.InvariantCulture, out var kind))
            throw new SerializationException($"'{manifest}' is not an AkkaKv protocol manifest.");
        try
        {
            return AnnotatedCodec.Decode((MessageKind)kind, bytes);
        }
        catch (InvalidDataException e)
        {
            throw new SerializationException(e.Message, e);
        }
    }

    private static IProtocolMessage Message(object o) =>
        o as IProtocolMessage ?? throw new SerializationException($"{o.GetType()} is not an AkkaKv protocol message.");
}
