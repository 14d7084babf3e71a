using Akka.Actor.Setup;

namespace AkkaKv.Protocol;

/// <summary>The in-process client of the node that runs in an actor system. Leases use it.</summary>
internal sealed class EmbeddedClientSetup(IAkkaKvClient client) : Setup
{
    public IAkkaKvClient Client => client;
}
