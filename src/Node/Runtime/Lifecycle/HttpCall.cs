using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One request of the HTTP API, as the router sees it: the sender that receives the answer.</summary>
/// <remarks>
/// The router answers on the event loop's thread, where waking a pool thread costs more than the rest of the answer. So the answers of one turn of the
/// loop go to the pool together, in a few pieces. The pool thread that takes a piece writes all responses in it.
/// </remarks>
/// <param name="path">The router's path, because an actor reference must have one.</param>
/// <param name="room">Learns the size of the answer to a read; null for writes.</param>
internal sealed class HttpCall(ActorPath path, ReadLimiter? room) : MinimalActorRef
{
    /// <summary>How many responses one thread writes: few enough that several threads share the work on a large machine.</summary>
    private const int PieceSize = 16;

    /// <summary>The calls answered in the current turn of the loop that runs on this thread.</summary>
    [ThreadStatic]
    private static List<HttpCall>? _answered;

    private readonly TaskCompletionSource<ClientReply> _completion = new();
    private ClientReply? _reply;

    /// <inheritdoc/>
    public override ActorPath Path => path;

    /// <inheritdoc/>
    public override IActorRefProvider Provider => throw new NotSupportedException("A request of the HTTP API belongs to no actor system.");

    public Task<ClientReply> Reply => _completion.Task;

    /// <inheritdoc/>
    protected override void TellInternal(object message, IActorRef sender)
    {
        if (message is not ClientReply reply) return;
        _reply = reply;
        room?.Answered(reply);
        if (EventLoop.Current is not { } loop)
        {
            ThreadPool.UnsafeQueueUserWorkItem(static call => call.Complete(), this, preferLocal: false);
            return;
        }

        if (_answered is null) loop.Post(TurnEnd.Send, static _ => HandOff(), this);
        (_answered ??= []).Add(this);
    }

    private static void HandOff()
    {
        var answered = _answered!;
        _answered = null;
        for (var first = 0; first < answered.Count; first += PieceSize)
        {
            ThreadPool.UnsafeQueueUserWorkItem(
                static piece =>
                {
                    for (var i = piece.First; i < Math.Min(piece.First + PieceSize, piece.Answered.Count); i++) piece.Answered[i].Complete();
                },
                (Answered: answered, First: first), preferLocal: false);
        }
    }

    private void Complete() => _completion.TrySetResult(_reply!);
}
