using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The actor reference that receives the router's reply to one HTTP request.</summary>
/// <remarks>
/// The router replies on its event loop, where waking another thread costs more than the reply itself. The replies from one iteration are
/// therefore handed over in batches, to the HTTP loops that read the requests or to the thread pool.
/// </remarks>
/// <param name="path">The router's path, because an actor reference must have one.</param>
/// <param name="reads">Is told the size of a read's reply; null for writes.</param>
/// <param name="resumeOn">The loop on which <see cref="Reply"/> completes, unless the reply is large; null for the thread pool.</param>
internal sealed class HttpCall(ActorPath path, ReadLimiter? reads, EventLoop? resumeOn) : MinimalActorRef, IPendingCall
{
    /// <summary>The number of responses per thread pool work item. It is small enough to spread the work on a large machine.</summary>
    private const int PoolBatchSize = 16;

    /// <summary>The calls that received a reply in the current iteration of this thread's event loop.</summary>
    [ThreadStatic]
    private static List<HttpCall>? _replied;

    private readonly TaskCompletionSource<ClientReply?> _completion = new();

    /// <summary>Set for a synchronous call of an embedded node's client, whose thread completes the reply.</summary>
    private readonly SynchronousCall? _caller = SynchronousCall.Current;
    private EventLoop? _resumeOn = resumeOn;
    private ClientReply? _reply;

    /// <inheritdoc/>
    public override ActorPath Path => path;

    /// <inheritdoc/>
    public override IActorRefProvider Provider => throw new NotSupportedException("An HTTP call does not belong to an actor system.");

    /// <summary>The router's reply; null if the call was abandoned first.</summary>
    public Task<ClientReply?> Reply => _completion.Task;

    /// <summary>Completes <see cref="Reply"/> on the thread pool, whether or not the router has replied.</summary>
    public void Finish() => ThreadPool.UnsafeQueueUserWorkItem(static call => call.Complete(), this, preferLocal: false);

    /// <inheritdoc/>
    protected override void TellInternal(object message, IActorRef sender)
    {
        if (message is not ClientReply reply) return;
        _reply = reply;
        // Encoding a large response would delay the loop's other connections.
        if (reads?.RecordResponse(reply) >= Admission.LargeBytes) _resumeOn = null;
        if (_caller is not null && _caller.TryPost(Complete)) return;
        if (EventLoop.Current is not { } loop)
        {
            Finish();
            return;
        }

        if (_replied is null) loop.Post(LoopStage.Send, static _ => HandOff(), this);
        (_replied ??= []).Add(this);
    }

    private static void HandOff()
    {
        var replied = _replied!;
        _replied = null;
        foreach (var calls in replied.GroupBy(static call => call._resumeOn))
        {
            if (calls.Key is { } loop)
            {
                loop.Post(static batch => Complete((IEnumerable<HttpCall>)batch), calls);
                continue;
            }

            foreach (var chunk in calls.Chunk(PoolBatchSize))
                ThreadPool.UnsafeQueueUserWorkItem(static batch => Complete(batch), chunk, preferLocal: false);
        }
    }

    private static void Complete(IEnumerable<HttpCall> calls)
    {
        foreach (var call in calls) call.Complete();
    }

    private void Complete() => _completion.TrySetResult(_reply);
}
