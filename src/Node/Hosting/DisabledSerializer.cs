using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Rejects every message. Replaces an Akka serializer that can instantiate arbitrary types from network input.</summary>
/// <remarks>
/// Akka picks the deserializer by the ID in the message and ignores the configured bindings. The only way to disable a serializer is
/// therefore to register another one under its ID, as hocon/akkakv.conf does. No AkkaKv message needs these serializers.
/// </remarks>
internal abstract class DisabledSerializer : Serializer
{
    private readonly string _what;

    protected DisabledSerializer(ExtendedActorSystem system, string what)
        : base(system) => _what = what;

    /// <inheritdoc/>
    public override bool IncludeManifest => true;

    /// <inheritdoc/>
    public override byte[] ToBinary(object obj) =>
        throw new SerializationException(NamedTypes.AdviceFor(obj.GetType()));

    /// <inheritdoc/>
    public override object FromBinary(byte[] bytes, Type? type) =>
        throw new SerializationException($"The message needs {_what}, which is disabled in AkkaKv nodes. It was rejected.");
}

/// <summary>Replaces Newtonsoft.Json, which creates objects of whatever type the text names.</summary>
internal sealed class ShutJsonSerializer : DisabledSerializer
{
    /// <summary>The constructor that Akka calls if the serializer's alias has no settings.</summary>
    public ShutJsonSerializer(ExtendedActorSystem system)
        : base(system, "the JSON serializer")
    {
    }

    /// <summary>The constructor that Akka calls with the settings of the serializer that this one replaces.</summary>
    public ShutJsonSerializer(ExtendedActorSystem system, Config settings)
        : this(system) => _ = settings;

    /// <inheritdoc/>
    public override int Identifier => 1;
}

/// <summary>
/// Replaces the serializer of remote deployment, which lets another node create an actor of any type here. AkkaKv never deploys actors
/// remotely.
/// </summary>
internal sealed class ShutDaemonMsgCreateSerializer(ExtendedActorSystem system) : DisabledSerializer(system, "remote deployment")
{
    /// <inheritdoc/>
    public override int Identifier => 3;
}
