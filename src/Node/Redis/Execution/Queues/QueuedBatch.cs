using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The operations at the front of a <see cref="KeyQueue"/>. Those whose result needs no commit are answered at once.</summary>
/// <param name="queues">The node's queues.</param>
/// <param name="waiting">The queue's operations.</param>
/// <param name="readers">The number of operations that arrived before the key was read. For later ones, that read may be stale.</param>
/// <param name="isStrong">Whether the key is strong.</param>
internal sealed class QueuedBatch(KeyQueues queues, WaitingOperations waiting, int readers, bool isStrong) : CallBatch(queues)
{
    /// <summary>The last operation that waits for the commit.</summary>
    private KeyOperation? _last;
    private int _answered;

    /// <summary>The number of operations at the front of the queue that wait for the commit.</summary>
    public int Count { get; private set; }

    /// <summary>The maximum of <see cref="Count"/>.</summary>
    public int Limit { get; set; } = CallLimit;

    private KeyOperation? NextOperation => _last is null ? waiting.First : _last.Next;

    protected override void Restart()
    {
        Invariant.Assert(_answered == 0);
        // A repeated run takes no new operations, because they could keep requesting pages.
        if (Count > 0) Limit = Count;
        Count = 0;
        _last = null;
    }

    protected override ICall? Peek(KeyView view)
    {
        if (NextOperation is not { } next || Count == Limit) return null;
        if (next.NeedsStrongKey && !isStrong) return null;

        // After a change, an operation is linearized at the commit, which is not sent before the operation has arrived.
        var mayRun = view.HasWritten ? !next.UsesTag : _answered + Count < readers;
        return mayRun ? next : null;
    }

    protected override bool Record(CallResult result, KeyView view)
    {
        var operation = NextOperation!;
        operation.Result = result;
        if (view.NeedsCommit)
        {
            _last = operation;
            Count++;
            return true;
        }

        Invariant.Assert(Count == 0);
        _answered++;
        ReleaseReplies();
        waiting.Complete(1);
        return true;
    }
}
