using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Runs a transaction, script or command on several keys in the <see cref="TransactionEngine"/>.</summary>
/// <remarks>It bypasses the key queues, so it must run alone on its connection.</remarks>
internal sealed class MultiKeyTransaction(TransactionPlan plan)
{
    /// <summary>The last run; null if a watched key has changed.</summary>
    private KeyTransaction? _run;
    private RespValue _reply;

    /// <summary>The last run's keys that an uncertain write could still change. If there are any, the run wrote nothing.</summary>
    private List<byte[]> _unsettled = [];

    /// <summary>The reply's share of <see cref="KeyQueues.UncommittedReplies"/>.</summary>
    private long _replyBytes;

    /// <summary>The keys that the body is expected to use. It may use others.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Keys { get; init; } = [];

    /// <summary>True to read <see cref="Keys"/> before the first run.</summary>
    public bool ReadsKeys { get; init; }

    /// <summary>The <see cref="KeyRead.Tag"/> that each watched key must still have.</summary>
    public IReadOnlyDictionary<ReadOnlyMemory<byte>, ulong>? Watched { get; init; }

    /// <summary>Runs instead if the transaction exceeds a limit or uses an ordinary key; null to return an error.</summary>
    public Func<ValueTask<RespValue>>? Fallback { get; init; }

    private RedisServices Services => plan.Session.Services;

    /// <summary>Commits the transaction, and then runs its deferred commands.</summary>
    public async ValueTask<RespValue> RunAsync()
    {
        // The simulation has no event loops.
        var failure = EventLoop.Current is null
            ? await CommitAsync().ConfigureAwait(false)
            : await Services.Cluster.Loop.CallAsync(self => self.CommitAsync(), this).ConfigureAwait(false);
        if (failure is TooManyEntries or RequestTooLarge or BadRequest && Fallback is not null)
            return await Fallback().ConfigureAwait(false);
        if (failure is not null) return RedisFailures.ToError(failure, plan.MayWrite);
        return _run is null ? _reply : _run.Error ?? await _run.RunDeferredAsync(_reply).ConfigureAwait(false);
    }

    private async ValueTask<RequestFailure?> CommitAsync()
    {
        if (Services.Cluster.Ring is not { } ring) return new NotReady("it has no ring yet");
        var keys = Keys.Where(key => TransactionView.Validate(key, ring) is null).Take(Transaction.MaximumKeys).ToList();
        var transaction = new Transaction(RunBodyAsync) { Reads = ReadsKeys ? keys : [], Writes = plan.MayWrite ? keys : [] };
        while (true)
        {
            var failure = await Services.Transactions!.RunAsync(transaction, Services.Cluster.RequestTimeout).ConfigureAwait(false);
            Services.Keys.ReleaseReply(ref _replyBytes);
            if (failure is not null || _unsettled.Count == 0) return failure;

            // A queue settles its key's uncertain write before any operation.
            foreach (var key in _unsettled)
            {
                (_run, _reply) = (null, await Services.Keys.RunAsync(key, new VersionOperation(ReadLevel.Value)).ConfigureAwait(false));
                if (_reply.IsError) return null;
            }
        }
    }

    private async ValueTask RunBodyAsync(TransactionView view)
    {
        Services.Keys.ReleaseReply(ref _replyBytes);
        (_run, _reply, _unsettled) = (null, RespValue.NullArray, []);
        // Counting reads all of the keys, so that they are loaded together.
        var changed = Watched?.Count(watched => view.Read(watched.Key).Tag != watched.Value);
        if (changed > 0) return;

        var keys = new ViewKeys(view, Services.Cluster);
        _run = new KeyTransaction(plan) { View = keys };
        _reply = await plan.Body(_run).ConfigureAwait(false);
        if (!_run.IsAborted && !Services.Keys.TryHoldReply(_reply, ref _replyBytes)) _run.Abort(RedisFailures.TooManyReplies);
        _unsettled = [.. keys.Used.Where(Services.Keys.IsUncertain)];
        if (_run.IsAborted || _unsettled.Count > 0) view.DiscardWrites();
    }
}
