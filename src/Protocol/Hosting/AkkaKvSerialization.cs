using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Hosting;

/// <summary>
/// Lets an actor system send and receive AkkaKv messages over Akka.Remote. A system with an <see cref="AkkaKvActor"/> or a
/// node can already do so.
/// </summary>
public sealed class AkkaKvSerialization : IExtension
{
    private const string ConvertersPath = "akka.actor.serialization-settings.json.converters";

    private AkkaKvSerialization(ExtendedActorSystem system)
    {
        var converter = SerializerRegistration.TypeName(typeof(NestedMessageConverter));
        system.Settings.InjectTopLevelFallback(
            SerializerRegistration.ConfigFor<ProtocolSerializer>("akkakv-protocol", [typeof(IProtocolMessage)])
                .WithFallback(EnvelopeSerializer.Config)
                .WithFallback(TracingMailbox.Registration)
                .WithFallback(ConfigurationFactory.ParseString($"{ConvertersPath} = [\"{converter}\"]")));
        if (system.Settings.Config.GetStringList(ConvertersPath).Contains(converter)) return;
        system.Log.Warning(
            "Your own messages lose any AkkaKv keys, values and contexts in them, because the application sets {0}. Add \"{1}\" to it.",
            ConvertersPath, converter);
    }

    /// <summary>Adds the serializers to a running actor system. Further calls have no effect.</summary>
    public static void AddTo(ActorSystem system) => system.RegisterExtension(new Provider());

    internal sealed class Provider : ExtensionIdProvider<AkkaKvSerialization>
    {
        public override AkkaKvSerialization CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
