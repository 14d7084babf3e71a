using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The final outcome of an attempt, as one recovery has found it.</summary>
internal sealed record RecoveredAttempt(AttemptId Attempt, bool IsCommitted);

/// <summary>Finishes attempts whose executor may have failed. That is safe at any time; the delays only spare live executors.</summary>
internal sealed class IntentRecovery(TransactionEnvironment environment, StepSender steps)
{
    /// <summary>An undecided attempt is aborted if its decision key shows no heartbeat for this long.</summary>
    public const int PatienceMilliseconds = 700;

    /// <summary>A large attempt causes the load that delays its heartbeats, and is expensive to repeat.</summary>
    private const int LargePatienceMilliseconds = 3_000;

    /// <summary>Further reports are dropped. They are repeated for as long as a request waits.</summary>
    private const int KeyLimit = 16_384;

    /// <summary>The reported keys of each attempt that is being recovered.</summary>
    private readonly Dictionary<AttemptId, HashSet<ReadOnlyMemory<byte>>> _reported = [];
    private int _keys;

    /// <summary>A new instance after each recovery; null before the first.</summary>
    public RecoveredAttempt? Latest { get; private set; }

    /// <summary>Starts to resolve an intent that is blocking a request.</summary>
    public void Begin(ReadOnlyMemory<byte> key, AttemptId attempt)
    {
        if (_keys >= KeyLimit) return;
        var isRunning = _reported.TryGetValue(attempt, out var keys);
        if ((_reported[attempt] = keys ??= new(KeyComparer.Instance)).Add(key)) _keys++;
        if (!isRunning) environment.Detach(RecoverAsync(attempt, keys));
    }

    /// <summary>
    /// Resolves what a decision key has committed, and deletes it unless its owner is using it. If this returns true, every attempt that
    /// began with the key before the call has aborted or has no intents left.
    /// </summary>
    public async Task<bool> RetireAsync(Guid id)
    {
        var deadline = environment.DefaultDeadline;
        var attempts = new HashSet<ulong>();
        while (environment.Now < deadline && await ReadAsync(id).ConfigureAwait(false) is var (decision, eTag))
        {
            if (decision is null) return true;
            if (!await RollForwardAsync(id, decision).ConfigureAwait(false)) return false;
            // The attempt that was running can record at most two numbers: its predecessor's in a heartbeat, and its own.
            if ((attempts.Add(decision.Attempt) && attempts.Count > 2) || await TryDeleteAsync(id, eTag).ConfigureAwait(false)) return true;
        }

        return false;
    }

    private async Task RecoverAsync(AttemptId attempt, HashSet<ReadOnlyMemory<byte>> keys)
    {
        try
        {
            if (await ReadAsync(attempt.Decision).ConfigureAwait(false) is not var (decision, eTag)) return;
            if (decision?.Attempt < attempt.Number)
            {
                var patience = decision.IsNextLarge ? LargePatienceMilliseconds : PatienceMilliseconds;
                await environment.Cluster.DelayAsync(patience).ConfigureAwait(false);
                if (!await TryDeleteAsync(attempt.Decision, eTag).ConfigureAwait(false)) return;
            }

            var isCommitted = decision?.Attempt == attempt.Number && decision.Keys.Count > 0;
            Latest = new RecoveredAttempt(attempt, isCommitted);
            environment.Meters.IntentsRecovered.Add(keys.Count);
            await steps.ResolveAsync([.. keys], attempt, isCommitted, environment.DefaultDeadline).ConfigureAwait(false);
        }
        finally
        {
            _reported.Remove(attempt);
            _keys -= keys.Count;
        }
    }

    private async ValueTask<bool> RollForwardAsync(Guid id, Decision decision)
    {
        var attempt = new AttemptId(id, decision.Attempt);
        if (!await steps.ResolveInSlicesAsync(decision.Keys, attempt, isCommitted: true, _ => 0).ConfigureAwait(false)) return false;
        foreach (var list in decision.Keys.Where(KeyLists.Contains))
        {
            if (await steps.ReadAsync(list, environment.DefaultDeadline).ConfigureAwait(false) is not { } read) return false;
            if (read.Value is not { } names) continue;
            if (!await RollForwardAsync(id, Decision.Decode(names.Bytes)).ConfigureAwait(false)) return false;
            if (!await KeyLists.TryDeleteAsync(steps, list, environment.DefaultDeadline).ConfigureAwait(false)) return false;
        }

        return true;
    }

    /// <summary>Returns null on failure, and no decision if the key has been deleted.</summary>
    private async ValueTask<(Decision? Decision, string ETag)?> ReadAsync(Guid id) =>
        await steps.SendAsync(new Get(TransactionKeys.Decision(id)), environment.DefaultDeadline).ConfigureAwait(false) switch
        {
            Found found => (Decision.Decode(found.Value), found.ETag),
            NotFound => (null, ""),
            _ => null,
        };

    private async ValueTask<bool> TryDeleteAsync(Guid id, string eTag)
    {
        var delete = new Delete(TransactionKeys.Decision(id)) { Condition = new WriteCondition(WriteConditionKind.ETagIs, eTag) };
        return await steps.SendAsync(delete, environment.DefaultDeadline).ConfigureAwait(false) is Deleted;
    }
}
