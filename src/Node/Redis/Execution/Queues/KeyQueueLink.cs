using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Passes one event loop's operations to the key queues on the router's loop, and back when they have completed.</summary>
/// <remarks>Both directions keep their order, and are bounded by the commands that connections may have in flight.</remarks>
internal sealed class KeyQueueLink(EventLoop loop, KeyQueues queues)
{
    private readonly LoopChannel<KeyOperation> _started = new(loop, queues.Cluster.Loop, queues.Add);
    private readonly LoopChannel<KeyOperation> _completed = new(queues.Cluster.Loop, loop, operation => operation.ResumeCaller());

    /// <inheritdoc cref="KeyQueues.RunAsync"/>
    public ValueTask<RespValue> RunAsync(KeyOperation operation)
    {
        var completion = operation.Completion;
        operation.ReplyTo = _completed;
        _started.Send(operation);
        return completion;
    }
}
