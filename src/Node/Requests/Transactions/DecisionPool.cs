using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reuses a loop's decision keys, so that a commit is one write of a warm key and leaves no tombstone.</summary>
/// <remarks>A decision key has the same owners as a key of its attempt, so the attempt depends on no further nodes.</remarks>
internal sealed class DecisionPool(TransactionEnvironment environment, StepSender steps)
{
    /// <summary>The owner deletes a decision key that has been unused for this long.</summary>
    public const int IdleMilliseconds = 20_000;

    /// <summary>A large ring has more sets of owners than a loop should keep keys for.</summary>
    private const int IdleLimit = 512;

    private readonly IdleDecisionKeys _idle = new();
    private readonly HashSet<DecisionKey> _busy = [];
    private Task<RequestFailure?>? _enabling;

    public bool IsEmpty => _idle.Count + _busy.Count == 0;

    private OwnerSets OwnerSets => environment.Cluster.Ring!.OwnerSets;

    /// <summary>Begins an attempt.</summary>
    /// <param name="neighbors">The decision key gets the owners of one of these keys. There must be at least one.</param>
    /// <param name="deadline">Monotonic milliseconds.</param>
    public async ValueTask<(DecisionKey? Key, RequestFailure? Failure)> RentAsync(
        IEnumerable<ReadOnlyMemory<byte>> neighbors, long deadline)
    {
        if (TakeIdle(neighbors) is not { } key)
        {
            key = new DecisionKey(environment, steps, NewIdNear(neighbors.First()));
            var failure = await EnableAsync().ConfigureAwait(false) ?? await key.CreateAsync(deadline).ConfigureAwait(false);
            if (failure is not null) return (null, failure);
        }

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
        else _idle.Add(key, OwnerSets);
    }

    public void Tick()
    {
        foreach (var key in _busy) key.SendHeartbeatIfDue();
        DeleteIdle(usedUntil: environment.Now - IdleMilliseconds);
        if (_idle.Count > IdleLimit) Delete([.. _idle.All.OrderByDescending(key => key.UsedAt).Skip(IdleLimit)]);
    }

    private DecisionKey? TakeIdle(IEnumerable<ReadOnlyMemory<byte>> neighbors)
    {
        if (_idle.Count == 0) return null;
        foreach (var neighbor in neighbors)
        {
            if (_idle.TakeNear(neighbor, OwnerSets) is { } key) return key;
        }

        return null;
    }

    private Guid NewIdNear(ReadOnlyMemory<byte> neighbor)
    {
        var sets = OwnerSets;
        var wanted = sets.Of(neighbor);
        return KeySearch.FindId(TransactionKeys.DecisionPrefix.Span, environment.NewId(), token => sets.Of(token) == wanted);
    }

    private void DeleteIdle(long usedUntil) => Delete([.. _idle.All.Where(key => key.UsedAt <= usedUntil)]);

    private void Delete(List<DecisionKey> keys)
    {
        keys.ForEach(_idle.Remove);
        foreach (var key in keys) environment.Detach(key.DeleteAsync());
    }

    /// <summary>Backups and rule changes ignore intents unless the ring has the mark, so it must precede the first one.</summary>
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
        var unwritten = await MarkEnabledAsync(TransactionKeys.Enabled).ConfigureAwait(false);
        if (unwritten is not { IsOutage: true }) return unwritten;
        return await MarkEnabledAsync(environment.Copies.Enabled.FindAvailable(environment.Cluster)).ConfigureAwait(false);
    }

    private async ValueTask<RequestFailure?> MarkEnabledAsync(ReadOnlyMemory<byte> key)
    {
        var put = new Put(key, ReadOnlyMemory<byte>.Empty) { Condition = new(WriteConditionKind.DoesNotExist) };
        var reply = await steps.SendAsync(put, environment.DefaultDeadline).ConfigureAwait(false);
        return reply is PreconditionFailed ? null : reply as RequestFailure;
    }
}
