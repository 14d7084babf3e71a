using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reuses a loop's decision keys, so that a commit is one write of a warm key and leaves no tombstone.</summary>
internal sealed class DecisionPool(TransactionEnvironment environment, StepSender steps)
{
    /// <summary>The owner deletes a decision key that has been unused for this long.</summary>
    public const int IdleMilliseconds = 20_000;

    private readonly List<DecisionKey> _idle = [];
    private readonly HashSet<DecisionKey> _busy = [];
    private Task<RequestFailure?>? _enabling;

    public bool IsEmpty => _idle.Count + _busy.Count == 0;

    /// <summary>Begins an attempt.</summary>
    public async ValueTask<(DecisionKey? Key, RequestFailure? Failure)> RentAsync(long deadline)
    {
        var key = _idle.Count > 0 ? _idle[^1] : new DecisionKey(environment, steps);
        if (_idle.Count > 0)
            _idle.RemoveAt(_idle.Count - 1);
        else if ((await EnableAsync().ConfigureAwait(false) ?? await key.CreateAsync(deadline).ConfigureAwait(false)) is { } failure)
            return (null, failure);
        key.BeginAttempt();
        _busy.Add(key);
        return (key, null);
    }

    public async ValueTask ReturnAsync(DecisionKey key)
    {
        await key.EndAttemptAsync().ConfigureAwait(false);
        _busy.Remove(key);
        // A rule change or a restore invalidates all keys at once, and each would cost an attempt.
        if (key.IsAbandoned) DeleteIdle(usedUntil: key.UsedAt);
        else _idle.Add(key);
    }

    public void Tick()
    {
        foreach (var key in _busy) key.SendHeartbeatIfDue();
        DeleteIdle(usedUntil: environment.Now - IdleMilliseconds);
    }

    private void DeleteIdle(long usedUntil)
    {
        foreach (var key in _idle.Where(key => key.UsedAt <= usedUntil)) environment.Detach(key.DeleteAsync());
        _idle.RemoveAll(key => key.UsedAt <= usedUntil);
    }

    /// <summary>Earlier releases would drop intents, so the ring must exclude them before the first one is staged.</summary>
    private async ValueTask<RequestFailure?> EnableAsync()
    {
        if (_enabling is { IsCompletedSuccessfully: true, Result: null }) return null;
        if (_enabling is not { IsCompleted: false }) _enabling = AnnounceAsync();
        return await SharedTask.JoinAsync(_enabling).ConfigureAwait(false);
    }

    /// <summary>Updates the ring, and then the key from which a running backup learns that it needs a snapshot.</summary>
    private async Task<RequestFailure?> AnnounceAsync()
    {
        var isRequired = environment.Cluster.Ring!.Document.Features.Contains(NodeFeature.Transactions);
        if (!isRequired && await environment.EnableAsync().ConfigureAwait(false) is { } failure) return failure;
        var put = new Put(TransactionKeys.Enabled, ReadOnlyMemory<byte>.Empty) { Condition = new(WriteConditionKind.DoesNotExist) };
        var reply = await steps.SendAsync(put, environment.DefaultDeadline).ConfigureAwait(false);
        return reply is PreconditionFailed ? null : reply as RequestFailure;
    }
}
