using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Passes one event loop's operations to the loops of their keys, and back when they have completed.</summary>
/// <remarks>Both directions keep the order on each key, and are bounded by the commands that connections may have in flight.</remarks>
internal sealed class KeyQueueLink
{
    private readonly KeyQueues _queues;
    private readonly int _index;

    /// <summary>The channels to and from each loop.</summary>
    private readonly LoopChannel<KeyOperation>[] _started;
    private readonly LoopChannel<KeyOperation>[] _completed;

    /// <param name="loops">The node's loops.</param>
    /// <param name="index">The index of the loop that calls this link.</param>
    /// <param name="queues">The node's queues.</param>
    public KeyQueueLink(ImmutableArray<EventLoop> loops, int index, KeyQueues queues)
    {
        _queues = queues;
        _index = index;
        _started = [.. loops.Select((loop, other) => new LoopChannel<KeyOperation>(loops[index], loop, queues.ByLoop[other].Add))];
        _completed = [.. loops.Select(loop => new LoopChannel<KeyOperation>(loop, loops[index], operation => operation.ResumeCaller()))];
    }

    /// <inheritdoc cref="LoopQueues.RunAsync"/>
    public ValueTask<RespValue> RunAsync(KeyOperation operation)
    {
        var target = _queues.Scheduler.LoopOf(operation.Key);
        if (target == _index) return _queues.ByLoop[target].RunAsync(operation);

        var completion = operation.Completion;
        operation.ReplyTo = _completed[target];
        _started[target].Send(operation);
        return completion;
    }
}
