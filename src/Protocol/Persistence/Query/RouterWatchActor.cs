using System.Threading.Channels;
using Akka.Actor;
using Akka.Event;

namespace AkkaKv.Protocol;

/// <summary>Runs a watch through a node's router for an enumerator. The watch ends when this actor stops.</summary>
internal sealed class RouterWatchActor : ReceiveActor
{
    private readonly ChannelWriter<ClientReply> _replies;

    public RouterWatchActor(ActorSelection router, WatchKeys request, ChannelWriter<ClientReply> replies)
    {
        _replies = replies;
        Receive<WatchUpdate>(update => replies.TryWrite(update.Reply));
        Receive<Processed>(_ => router.Tell(new ContinueWatch(request.Id), Self));
        router.Tell(request, Self);
    }

    /// <summary>The enumerator is ready for the next batch.</summary>
    public sealed class Processed : INoSerializationVerificationNeeded, IDeadLetterSuppression;

    public static Props Props(ActorSelection router, WatchKeys request, ChannelWriter<ClientReply> replies) =>
        Akka.Actor.Props.Create(() => new RouterWatchActor(router, request, replies)).WithDeploy(Deploy.Local);

    /// <inheritdoc/>
    protected override void PostStop() => _replies.TryComplete();
}
