using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The actor reference that receives the router's reply to an actor's request that has been put in order.</summary>
/// <param name="path">The router's path, because an actor reference must have one.</param>
internal sealed class ActorCall(ActorPath path) : MinimalActorRef
{
    /// <summary>Continuations only send messages, so they run on the replying thread.</summary>
    private readonly TaskCompletionSource<ClientReply> _reply = new();

    /// <inheritdoc/>
    public override ActorPath Path => path;

    /// <inheritdoc/>
    public override IActorRefProvider Provider => throw new NotSupportedException("The call is not part of an actor system.");

    public Task<ClientReply> Reply => _reply.Task;

    /// <inheritdoc/>
    protected override void TellInternal(object message, IActorRef sender)
    {
        if (message is ClientReply reply) _reply.TrySetResult(reply);
    }
}
