using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Hosting;

/// <summary>
/// The key of the actor that <see cref="AkkaKvHostingExtensions.WithAkkaKvClient"/> adds, in Akka.Hosting's registry: inject
/// <c>IRequiredActor&lt;AkkaKvActor&gt;</c>.
/// </summary>
/// <remarks>
/// Requests run concurrently, even for one key, and replies arrive in any order. Send a <see cref="CorrelatedRequest"/> to match them.
/// The actor also runs watches; see <see cref="IWatchCommand"/>.
/// </remarks>
public abstract class AkkaKvActor;

/// <summary>Passes requests to a client and returns each reply to its sender. Requests do not wait for each other.</summary>
internal sealed class ClientActor : ReceiveActor
{
    private readonly IAkkaKvClient _client;

    private ClientActor(IAkkaKvClient client, IActorRef? router)
    {
        _client = client;
        Receive<CorrelatedRequest>(message =>
            Send(message, message.Request, reply => new CorrelatedReply(message.Request, reply, message.CorrelationId)));
        if (router is not null)
        {
            ReceiveAny(router.Forward);
            return;
        }

        Receive<IClientRequest>(request => Send(request, request, reply => reply));
        Receive<IWatchCommand>(Context.ActorOf(SubscriptionsActor.Props(client), "watches").Forward);
    }

    /// <summary>The actor for a client. Inside a node, uncorrelated requests go directly to the node's router.</summary>
    public static Props Props(IAkkaKvClient client, IActorRef? router = null) => Akka.Actor.Props.CreateBy(new Producer(client, router));

    private void Send(object message, IClientRequest request, Func<ClientReply, object> wrap)
    {
        var sender = Sender;
        SendAsync().PipeTo(sender, Self, wrap, cause => new Status.Failure(cause, message));

        // Awaited so that a synchronous exception also reaches the sender, instead of restarting this actor.
        async Task<ClientReply> SendAsync() => await _client.SendAsync(request).ConfigureAwait(false);
    }

    private sealed class Producer(IAkkaKvClient client, IActorRef? router) : IIndirectActorProducer
    {
        public Type ActorType => typeof(ClientActor);

        public ActorBase Produce() => new ClientActor(client, router);

        public void Release(ActorBase actor)
        {
        }
    }
}
