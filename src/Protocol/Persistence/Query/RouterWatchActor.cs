using System.Runtime.CompilerServices;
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

    private sealed class Processed : INoSerializationVerificationNeeded, IDeadLetterSuppression;

    /// <exception cref="AkkaKvException">The watch has failed.</exception>
    public static async IAsyncEnumerable<WatchBatch> ReadAsync(
        ActorSystem system, ActorSelection router, WatchKeys request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // Holds at most one batch and one failure.
        var replies = Channel.CreateUnbounded<ClientReply>();
        var actor = system.ActorOf(Props.Create(() => new RouterWatchActor(router, request, replies.Writer)));
        try
        {
            await foreach (var reply in replies.Reader.ReadAllAsync(cancellationToken).ConfigureAwait(false))
            {
                yield return reply as WatchBatch ?? throw new AkkaKvException((RequestFailure)reply);
                actor.Tell(new Processed(), ActorRefs.NoSender);
            }
        }
        finally
        {
            system.Stop(actor);
        }
    }

    /// <inheritdoc/>
    protected override void PostStop() => _replies.TryComplete();
}
