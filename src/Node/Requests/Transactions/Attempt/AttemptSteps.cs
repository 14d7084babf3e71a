using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Sends the steps of one <see cref="CommitAttempt"/>, and records its intents and its first failure.</summary>
/// <param name="services">The loop's services.</param>
/// <param name="deadline">Monotonic milliseconds.</param>
internal sealed class AttemptSteps(CommitServices services, long deadline)
{
    private RequestFailure? _failure;

    public static TransactionAborted Contended { get; } = new(
        "its keys were in use until its timeout, by other requests or by a transaction that lacks replicas (see `akkakv status`)");

    public static TransactionAborted TimedOut { get; } = new("the replicas of its keys did not respond before its timeout");

    /// <summary>The failure of an ordinary attempt whose bodies need too much time or too many pages for an event loop.</summary>
    public static BadRequest Outgrown { get; } = TransactionSize.Refusal("transaction-work", $"is too large to run under a reservation");

    private static TransactionAborted Blocked { get; } = new("a key was locked by a transaction that had not finished");

    /// <inheritdoc cref="Intent.StartedAt"/>
    public ulong StartedAt { get; init; }

    /// <summary>False to fail once a step has waited for an intent for <see cref="BlockedCalls.RecheckMilliseconds"/>.</summary>
    public bool WaitsWhenBlocked { get; init; } = true;

    /// <summary>A key that a locking attempt locks before all others, waiting for its turn; empty for none.</summary>
    public ReadOnlyMemory<byte> FirstLock { get; init; }

    /// <summary>The commit to which this attempt chains; null for none. It has been resolved when this attempt ends.</summary>
    public UnresolvedCommit? Previous { get; init; }

    /// <summary>Null for an ordinary attempt.</summary>
    public LargeWorkspace? Large { get; init; }

    /// <summary>True if the attempt reads some keys by locking them. An ordinary attempt then locks all of them.</summary>
    public bool IsLocking => Large?.Locks.MayLock ?? StartedAt != 0;

    public TransactionSize Limits => Large is null ? Environment.Sizes.Ordinary : Environment.Sizes.Largest;

    /// <summary>Monotonic milliseconds. That of a large attempt follows its progress.</summary>
    public long Deadline { get; private set; } = deadline;

    public DecisionKey? Decision { get; private set; }

    /// <summary>The keys that may have an intent of this attempt.</summary>
    public HashSet<ReadOnlyMemory<byte>> Staged { get; } = new(KeyComparer.Instance);

    /// <summary>The revision of each written key at the time when it was staged. A large attempt keeps only the last slice.</summary>
    public Dictionary<ReadOnlyMemory<byte>, ulong> StagedRevisions { get; } = new(KeyComparer.Instance);

    /// <summary>Why the attempt has aborted; null while it may commit.</summary>
    public RequestFailure? Failure => _failure ?? Large?.Failure;

    public bool HasFailed => Failure is not null;

    /// <summary>The key that caused the failure <see cref="Contended"/>; empty if there is none.</summary>
    public ReadOnlyMemory<byte> ConflictingKey { get; private set; }

    private TransactionEnvironment Environment => services.Environment;

    public Task ResolvePreviousAsync() => Previous?.ResolveAsync() ?? Task.CompletedTask;

    /// <summary>Fails before any intent is staged if one of the keys lacks a majority, so that the others are not blocked.</summary>
    public async ValueTask CheckOutagesAsync(IEnumerable<ReadOnlyMemory<byte>> keys)
    {
        var cluster = Environment.Cluster;
        if (HasFailed || cluster.Down.IsEmpty) return;
        var suspect = keys.FirstOrDefault(cluster.ExpectsOutage);
        if (suspect.IsEmpty) return;
        var reply = await services.Steps.SendAsync(new ReadKey(suspect) { IsValidation = true }, Deadline).ConfigureAwait(false);
        if (reply is RequestFailure { IsOutage: true } outage) Fail(outage);
    }

    /// <param name="keys">The keys that the attempt is going to stage or lock, as far as they are known.</param>
    public async ValueTask RentDecisionAsync(IEnumerable<ReadOnlyMemory<byte>> keys)
    {
        // A receipt, or the page of a restored collection, can be anywhere.
        var neighbors = keys.Where(static key => !TransactionKeys.Contains(key.Span));
        if (!neighbors.Any()) neighbors = keys.DefaultIfEmpty(Environment.Copies.Snapshot.FindAvailable(Environment.Cluster));
        (Decision, var failure) = await services.Decisions.RentAsync(neighbors, Deadline).ConfigureAwait(false);
        Decision?.IsLarge = Large is not null;
        Fail(failure);
    }

    /// <summary>Renews the deadline of a large attempt, and ends it early if another node has aborted it.</summary>
    public void RecordProgress()
    {
        if (Large is null) return;
        Deadline = Environment.DefaultDeadline;
        if (Decision is { IsAbandoned: true }) Fail(TimedOut);
    }

    public StageIntent LockOf(ReadOnlyMemory<byte> key) =>
        new(key, new Intent(Decision!.Attempt) { StartedAt = StartedAt }) { IsFirstLock = key.Equals(FirstLock) };

    /// <summary>Returns null if the step is not done, in which case the attempt has failed.</summary>
    public async ValueTask<KeyRead?> SendAsync(ClientRequest step)
    {
        await ResolvePreviousAsync().ConfigureAwait(false);
        FailIfOverdue();
        while (!HasFailed)
        {
            var reply = await services.Steps.SendAsync(step, Deadline).ConfigureAwait(false);
            if (!MustResend(step, reply)) return reply is KeyRead { Status: StepStatus.Done } read ? read : null;

            // An attempt with locks may wait only as wait-die allows. A page needs no such rule, because its head protects it.
            if (IsLocking && step is ReadKey && !CollectionKeys.Contains(step.Key.Span)) step = LockOf(step.Key);
        }

        return null;
    }

    /// <summary>One key is read as fast on its own, but that read may wait, and would therefore end a chain.</summary>
    public ValueTask<KeysRead?> TryReadTogetherAsync(IReadOnlyList<ReadOnlyMemory<byte>> keys, bool isSnapshot = false)
    {
        var isWorthTrying = keys.Count > 1 || Previous is { IsResolving: false };
        return !HasFailed && isWorthTrying ? services.Steps.TryReadTogetherAsync(keys, isSnapshot, Deadline) : default;
    }

    /// <summary>Stages intents, and sends the resolves of <see cref="Previous"/> that are among them.</summary>
    public async ValueTask StageAsync(List<WriteRequest> steps)
    {
        var replies = await new StepPhase(services.Steps, steps, Deadline) { StopsAtFailure = true }.RunAsync().ConfigureAwait(false);
        List<WriteRequest> blocked = [];
        foreach (var (step, reply) in steps.Zip(replies))
        {
            if (step is StageIntent && reply is not null && MustResend(step, reply)) blocked.Add(step);
            else if (step is ResolveIntent && reply is KeyRead) Previous!.OnResolved(step.Key);
            else if (step is ResolveIntent && reply is RequestFailure failure) Fail(failure);
        }

        await StepSender.ForEachAsync(blocked, async step => await SendAsync(step).ConfigureAwait(false)).ConfigureAwait(false);
    }

    public void FailIfOverdue()
    {
        if (Environment.Now >= Deadline) Fail(new TransactionAborted("it did not finish before its timeout"));
    }

    /// <summary>Records the first failure. A timeout before the decision is an abort, and must not look like an unknown outcome.</summary>
    public void Fail(RequestFailure? failure) => _failure ??= failure is RequestTimeout ? TimedOut : failure;

    public void FailOnConflict(ReadOnlyMemory<byte> key)
    {
        Large?.Locks.Add(key);
        if (!HasFailed) ConflictingKey = key;
        Fail(Contended);
    }

    /// <summary>Records the response to a read or a stage. Returns true if the step is blocked, and should wait again.</summary>
    private bool MustResend(ClientRequest step, ClientReply reply)
    {
        if (step is StageIntent && reply is KeyRead { Status: StepStatus.Done } or RequestTimeout) Staged.Add(step.Key);
        switch (reply)
        {
            case KeyRead { Status: StepStatus.Done } read:
                if (step is StageIntent { Intent.Changes: > 0 }) StagedRevisions[step.Key] = read.Revision;
                RecordProgress();
                return false;
            case KeyRead { Status: StepStatus.Blocked } when Environment.Now < Deadline:
                if (!WaitsWhenBlocked) Fail(Blocked);
                return WaitsWhenBlocked;
            case KeyRead:
                FailOnConflict(step.Key);
                return false;
            default:
                Fail(TransactionView.Validate(step.Key, Environment.Cluster.Ring!) ?? (RequestFailure)reply);
                return false;
        }
    }
}
