using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Hosting;

/// <summary>
/// The key of the actor that <see cref="AkkaKvHostingExtensions.WithAkkaKvClient"/> adds, in Akka.Hosting's registry: inject
/// <c>IRequiredActor&lt;AkkaKvActor&gt;</c>.
/// </summary>
/// <remarks>
/// The actor accepts every <see cref="IClientRequest"/>, <see cref="ValueRequest"/> and <see cref="IWatchCommand"/>. One sender's requests
/// for one key run in order; all others run concurrently.
/// </remarks>
public abstract class AkkaKvActor
{
    private static readonly TimeSpan StartLimit = TimeSpan.FromMinutes(1);

    /// <summary>Starts the actor for any client, without Akka.Hosting. Stopping the actor does not dispose the client.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="client">The client that sends the requests.</param>
    /// <param name="name">The actor's name; null to generate one.</param>
    public static async Task<IActorRef> StartAsync(ActorSystem system, IAkkaKvClient client, string? name = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        AkkaKvSerialization.AddTo(system);
        var actor = system.ActorOf(ClientActor.Props(client).WithMailbox(TracingMailbox.Id), name);
        // Until the actor has started, messages wait outside its mailbox, and would lose their trace.
        await actor.Ask<ActorIdentity>(new Identify(null), StartLimit).ConfigureAwait(false);
        return actor;
    }
}
