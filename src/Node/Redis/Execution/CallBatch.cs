using System.Runtime.CompilerServices;

namespace AkkaKv.Node;

/// <summary>Calls that run in order against one view, and share one commit. Every command on keys runs in this type's loop.</summary>
/// <remarks>
/// <para>A subclass chooses the calls and keeps their results. The <see cref="KeyView"/> holds the keys, and its creator commits it.</para>
/// <para>A batch runs again after a conflict, or once a missing key or page has been loaded. Only its last run counts. A call that is not
/// done changes nothing, and affects no other call.</para>
/// <para>A run always takes its first call. It leaves out the remaining ones once it has reached any of the limits below.</para>
/// </remarks>
internal abstract class CallBatch(KeyQueues queues)
{
    public const int CallLimit = 1_024;

    private const int ReplyBytesLimit = 1024 * 1024;
    private const int WriteBytesLimit = 2 * 1024 * 1024;

    /// <summary>The size of the replies that the batch keeps.</summary>
    private long _replyBytes;

    /// <summary>Their share of <see cref="KeyQueues.UncommittedReplies"/>.</summary>
    private long _shareBytes;

    /// <summary>Half of the shortest reservation of a key, within which the batch must also commit.</summary>
    public static TimeSpan TimeLimit { get; } = TimeSpan.FromMilliseconds(50);

    /// <summary>Runs the calls. The caller must then call <see cref="ReleaseReplies"/>, at the latest when the commit has ended.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public async ValueTask RunAsync(KeyView view)
    {
        ReleaseReplies();
        Restart();
        LoopPacer? pacer = null;
        var call = Peek(view);
        for (var count = 1; call is not null; count++)
        {
            var result = Review(await view.RunAsync(call).ConfigureAwait(false));
            result = HoldReply(result, needsShare: view.NeedsCommit && !call.IsCoveredByValue);
            view.EndCall(isKept: result.IsDone);
            if (!Record(result, view) || count == CallLimit || IsFull(view)) break;

            call = Peek(view);
            if (call is null) break;

            // The first call is not timed, because it may have waited for a time slice, or decoded a hash that the others reuse.
            pacer ??= new LoopPacer(queues.Cluster);
            await pacer.YieldIfDueAsync().ConfigureAwait(false);
            if (pacer.Elapsed >= TimeLimit) break;
        }

        await view.FinishAsync().ConfigureAwait(false);
    }

    /// <summary>Stops counting the replies so far, because they have been sent or discarded.</summary>
    public void ReleaseReplies()
    {
        _replyBytes = 0;
        if (_shareBytes == 0) return;
        queues.UncommittedReplies.Return(_shareBytes);
        _shareBytes = 0;
    }

    /// <summary>Forgets the results of the previous run, if there was one.</summary>
    protected abstract void Restart();

    /// <summary>Returns the first call without a result; null if the run must end.</summary>
    protected abstract ICall? Peek(KeyView view);

    /// <summary>Can replace a call's result while its changes can still be undone.</summary>
    protected virtual CallResult Review(CallResult result) => result;

    /// <summary>Keeps the result of the call that <see cref="Peek"/> has returned. Returns false to end the run.</summary>
    protected abstract bool Record(CallResult result, KeyView view);

    private bool IsFull(KeyView view) => view.IsExhausted || view.WriteBytes >= WriteBytesLimit || _replyBytes >= ReplyBytesLimit;

    /// <summary>Counts a reply. The call is aborted if its reply needs a share of memory until the commit, and there is none.</summary>
    private CallResult HoldReply(CallResult result, bool needsShare)
    {
        var bytes = ReplyBudget.SizeOf(result.Reply);
        _replyBytes += bytes;
        if (bytes <= KeyQueues.SmallReplyBytes || !needsShare) return result;

        if (!queues.UncommittedReplies.TryTake(bytes, _shareBytes)) return CallResult.Aborted(RedisFailures.TooManyReplies);
        _shareBytes += bytes;
        return result;
    }
}
