using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The actor reference that receives the router's reply to one HTTP request.</summary>
/// <remarks>
/// The router replies on the event loop thread, where waking a pool thread costs more than the reply itself. The replies from one event
/// loop iteration are therefore queued to the thread pool in batches, and one pool thread writes all responses in a batch.
/// </remarks>
/// <param name="path">The router's path, because an actor reference must have one.</param>
/// <param name="reads">Is told the size of a read's reply; null for writes.</param>
internal sealed class HttpCall(ActorPath path, ReadLimiter? reads) : MinimalActorRef
{
    /// <summary>The number of responses per work item. It is small enough to spread the work across threads on a large machine.</summary>
    private const int BatchSize = 16;

    /// <summary>The calls that received a reply in the current iteration of this thread's event loop.</summary>
    [ThreadStatic]
    private static List<HttpCall>? _replied;

    private readonly TaskCompletionSource<ClientReply> _completion = new();
    private ClientReply? _reply;

    /// <inheritdoc/>
    public override ActorPath Path => path;

    /// <inheritdoc/>
    public override IActorRefProvider Provider => throw new NotSupportedException("An HTTP call does not belong to an actor system.");

    public Task<ClientReply> Reply => _completion.Task;

    /// <inheritdoc/>
    protected override void TellInternal(object message, IActorRef sender)
    {
        if (message is not ClientReply reply) return;
        _reply = reply;
        reads?.RecordResponse(reply);
        if (EventLoop.Current is not { } loop)
        {
            ThreadPool.UnsafeQueueUserWorkItem(static call => call.Complete(), this, preferLocal: false);
            return;
        }

        if (_replied is null) loop.Post(LoopStage.Send, static _ => HandOff(), this);
        (_replied ??= []).Add(this);
    }

    private static void HandOff()
    {
        var replied = _replied!;
        _replied = null;
        for (var first = 0; first < replied.Count; first += BatchSize)
        {
            ThreadPool.UnsafeQueueUserWorkItem(
                static batch =>
                {
                    var end = Math.Min(batch.First + BatchSize, batch.Calls.Count);
                    for (var i = batch.First; i < end; i++) batch.Calls[i].Complete();
                },
                (Calls: replied, First: first), preferLocal: false);
        }
    }

    private void Complete() => _completion.TrySetResult(_reply!);
}
