using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One attempt to commit a batch of transactions, with two-phase commit over registers.</summary>
/// <remarks>
/// <code>
/// Run       run the bodies, read the keys that they used, and repeat until nothing was guessed wrong
/// Stage     store an intent in each written key, if it is as it was read
/// Validate  check that the other keys are as they were read and have no intent
/// Decide    record the commit in the decision key, and respond
/// Resolve   discard the intents if any step failed; otherwise an UnresolvedCommit applies them
/// </code>
/// <para>The batch is serialized between Stage and Validate. An optimistic attempt never waits while it has intents. A locking attempt
/// reads each key by staging a lock, so it needs no validation, and waits as <see cref="Intent.WaitsFor"/> allows.</para>
/// <para>Other reads and the validation take all keys at once (<see cref="ReadKeys"/>), and then each unsettled key on its own.</para>
/// <para>An optimistic attempt may chain to the <see cref="Previous"/> one. It resolves that attempt's intents before it validates, and
/// before any step that could wait, because the holder of another key may be waiting for them.</para>
/// </remarks>
internal sealed class CommitAttempt(CommitServices services, IReadOnlyList<SubmittedTransaction> batch, bool isLocking)
{
    /// <summary>The replicas load a whole row to validate it, so the rows that are being validated may have about this size.</summary>
    private const int ValidationBytes = 2 * 1024 * 1024;

    private readonly ValueMemory _memory = new(services.Values, services.Environment.Cluster);
    private readonly Dictionary<ReadOnlyMemory<byte>, KeyRead> _loaded = new(KeyComparer.Instance);
    private readonly Dictionary<ReadOnlyMemory<byte>, StoredValue?> _pages = new(KeyComparer.Instance);

    /// <summary>The keys that may have an intent of this attempt.</summary>
    private readonly HashSet<ReadOnlyMemory<byte>> _staged = new(KeyComparer.Instance);
    private readonly long _deadline = batch.Min(member => member.Deadline);
    private readonly ulong _startedAt = isLocking ? batch.Min(member => member.StartedAt) : 0;

    /// <summary>The revision of each written key at the time when it was staged.</summary>
    private readonly Dictionary<ReadOnlyMemory<byte>, ulong> _stagedRevisions = new(KeyComparer.Instance);
    private DecisionKey? _decision;

    /// <summary>True if a loaded key comes from <see cref="Previous"/> instead of a read.</summary>
    private bool _hasCarried;

    /// <summary>The number of loaded keys that were read at one instant.</summary>
    private int _snapshotKeys;
    private long _readBytes;
    private long _pageBytes;

    public static TransactionAborted Contended { get; } = new(
        "its keys were in use until its timeout, by other requests or by a transaction that lacks replicas (see `akkakv status`)");

    private static TransactionAborted TimedOut { get; } = new("the replicas of its keys did not respond before its timeout");

    private static TransactionAborted Blocked { get; } = new("a key was locked by a transaction that had not finished");

    /// <summary>False to fail once a step has waited for an intent for <see cref="BlockedCalls.RecheckMilliseconds"/>.</summary>
    public bool WaitsWhenBlocked { get; init; } = true;

    /// <summary>A key that a locking attempt locks before all others, waiting for its turn; empty for none.</summary>
    public ReadOnlyMemory<byte> FirstLock { get; init; }

    /// <summary>The commit to which this attempt chains; null for none. It has been resolved when this attempt ends.</summary>
    public UnresolvedCommit? Previous { get; init; }

    /// <summary>Set if the attempt has committed intents. The caller must resolve them.</summary>
    public UnresolvedCommit? Commit { get; private set; }

    /// <summary>Why the attempt has aborted; null if its transactions have their responses.</summary>
    public RequestFailure? Failure { get; private set; }

    /// <summary>True if the attempt has waited for memory in vain. Too little time is left for another.</summary>
    public bool HasWaitedForMemory { get; private set; }

    /// <summary>The key that caused the failure <see cref="Contended"/>; empty if there is none.</summary>
    public ReadOnlyMemory<byte> ConflictingKey { get; private set; }

    /// <summary>The last run of the bodies, if any.</summary>
    public BatchRun? Run { get; private set; }

    private TransactionEnvironment Environment => services.Environment;

    private long WallTime => Environment.Cluster.Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>The deadline of a decision or a rollback. Cutting either short would leave intents.</summary>
    private long FinishBy => Environment.Cluster.FinishBy(_deadline);

    /// <param name="reads">The keys to read before the first run.</param>
    public async ValueTask RunAsync(IReadOnlyList<ReadOnlyMemory<byte>> reads)
    {
        Invariant.Assert(Previous is null || !isLocking);
        try
        {
            if (await PrepareAsync(reads).ConfigureAwait(false)) await DecideAsync(Run!).ConfigureAwait(false);
            await ResolvePreviousAsync().ConfigureAwait(false);
            if (Failure is not null && _decision is not null)
                await services.Steps.ResolveAsync([.. _staged], _decision.Attempt, isCommitted: false, FinishBy).ConfigureAwait(false);
        }
        catch when (_decision is not null)
        {
            _decision.IsAbandoned = true;
            throw;
        }
        finally
        {
            if (Commit is null) await ReleaseAsync().ConfigureAwait(false);
        }
    }

    private async ValueTask ReleaseAsync()
    {
        services.Values.Return(_memory.HeldBytes);
        if (_decision is not null) await services.Decisions.ReturnAsync(_decision).ConfigureAwait(false);
    }

    private Task ResolvePreviousAsync() => Previous?.ResolveAsync() ?? Task.CompletedTask;

    private async ValueTask<bool> PrepareAsync(IReadOnlyList<ReadOnlyMemory<byte>> reads)
    {
        if (isLocking) await RentDecisionAsync().ConfigureAwait(false);
        if (isLocking && !FirstLock.IsEmpty) await LoadAsync(FirstLock).ConfigureAwait(false);
        var isReadOnly = batch.All(static member => member.Transaction.Writes.Count == 0);
        await LoadAllAsync(reads, isSnapshot: isReadOnly && Previous is null).ConfigureAwait(false);
        while (Failure is null && Run?.HasGuessedRight != true) await RunBodiesAsync().ConfigureAwait(false);
        if (Failure is not null) return false;

        var (run, snapshot) = (Run!, services.Snapshot.LastSeen);
        if (run.Writes.Count == 0)
        {
            // One read is consistent by itself, and so is one snapshot.
            var isConsistent = !_hasCarried && (run.Reads.Count <= 1 || _loaded.Count == _snapshotKeys);
            if (!isConsistent || run.HasMismatchedPage) await ValidateReadsAsync(run).ConfigureAwait(false);
            return Failure is null;
        }

        Hold(run.WriteBytes);
        if (Failure is null && !isLocking) await RentDecisionAsync().ConfigureAwait(false);
        if (Failure is null) await StageAsync(run, snapshot).ConfigureAwait(false);
        if (Failure is not null) return false;

        var marker = services.Snapshot.ReadAsync();
        await ValidateReadsAsync(run).ConfigureAwait(false);
        var reply = await marker.ConfigureAwait(false);
        if (reply is not KeyRead read) Fail((RequestFailure)reply);
        else if (TransactionKeys.SnapshotOf(read.Value) != snapshot) Fail(Contended);
        else if (Environment.Now >= _deadline) Fail(TimedOut);
        return Failure is null;
    }

    private async ValueTask RentDecisionAsync()
    {
        (_decision, var failure) = await services.Decisions.RentAsync(_deadline).ConfigureAwait(false);
        Fail(failure);
    }

    private async ValueTask RunBodiesAsync()
    {
        Run = new BatchRun(_loaded, _pages, services.Recent, Environment.Cluster.Ring!, WallTime);
        for (var i = 0; i < batch.Count && Failure is null; i++)
        {
            await Run.RunAsync(batch[i].Transaction).ConfigureAwait(false);
            Fail(Run.Excess);
        }

        var pages = StepSender.ForEachAsync([.. Run.RequestedPages], LoadPageAsync);
        await LoadAllAsync([.. Run.Guessed.Keys], isSnapshot: false).ConfigureAwait(false);
        foreach (var key in Run.Guessed.Keys) services.Recent.Update(key, _loaded.GetValueOrDefault(key)?.Value);
        await pages.ConfigureAwait(false);
    }

    private async ValueTask LoadPageAsync(ReadOnlyMemory<byte> key)
    {
        if (await SendAsync(new ReadKey(key)).ConfigureAwait(false) is not { } read || Failure is not null) return;
        services.Pages.Update(key, _pages[key] = read.Value);
        _pageBytes += Hold(key.Length + (read.Value?.Bytes.Length ?? 0));
        if (_pageBytes > Transaction.MaximumLoadedPageBytes) Fail(new RequestTooLarge(_pageBytes, Transaction.MaximumLoadedPageBytes));
    }

    private async ValueTask LoadAllAsync(IReadOnlyList<ReadOnlyMemory<byte>> keys, bool isSnapshot)
    {
        if (Previous is not null) keys = Carry(Previous, keys);
        if (!isLocking && await TryReadTogetherAsync(keys, isSnapshot).ConfigureAwait(false) is { } together)
        {
            Invariant.Assert(!isSnapshot || _loaded.Count == 0);
            for (var index = 0; index < keys.Count && Failure is null; index++)
            {
                if (together.Registers[index] is { } register)
                    Keep(keys[index], RegisterIntents.Read(register, together.Now, omitsValue: false));
            }

            if (isSnapshot) _snapshotKeys = _loaded.Count;
            keys = Unsettled(keys, together);
            if (together.OmittedBytes > 0 && Failure is null) await ReserveAsync(together.OmittedBytes).ConfigureAwait(false);
        }

        await StepSender.ForEachAsync(keys, LoadAsync).ConfigureAwait(false);
    }

    private async ValueTask ReserveAsync(long bytes)
    {
        // The attempts that hold the memory may be waiting for intents.
        await ResolvePreviousAsync().ConfigureAwait(false);
        Invariant.Assert(_staged.Count == 0);
        if (await _memory.TryReserveAsync(Math.Min(bytes, Transaction.MaximumReadBytes), _deadline).ConfigureAwait(false)) return;
        HasWaitedForMemory = true;
        Fail(ValueMemory.Scarce);
    }

    /// <summary>Loads the keys that the previous commit has used, and returns the others.</summary>
    private List<ReadOnlyMemory<byte>> Carry(UnresolvedCommit previous, IReadOnlyList<ReadOnlyMemory<byte>> keys)
    {
        List<ReadOnlyMemory<byte>> others = [];
        var now = WallTime;
        foreach (var key in keys)
        {
            if (previous.State.Find(key, now) is { } read)
            {
                Keep(key, read);
                _hasCarried = true;
            }
            else
            {
                others.Add(key);
            }
        }

        return others;
    }

    private static List<ReadOnlyMemory<byte>> Unsettled(IReadOnlyList<ReadOnlyMemory<byte>> keys, KeysRead together) =>
        [.. keys.Where((_, index) => together.Registers[index] is null)];

    /// <summary>One key is read as fast on its own, but that read may wait, and would therefore end a chain.</summary>
    private ValueTask<KeysRead?> TryReadTogetherAsync(IReadOnlyList<ReadOnlyMemory<byte>> keys, bool isSnapshot)
    {
        var isWorthTrying = keys.Count > 1 || Previous is { IsResolving: false };
        return Failure is null && isWorthTrying ? services.Steps.TryReadTogetherAsync(keys, isSnapshot, _deadline) : default;
    }

    private async ValueTask LoadAsync(ReadOnlyMemory<byte> key)
    {
        if (Failure is not null || _loaded.ContainsKey(key)) return;
        ClientRequest step = isLocking
            ? new StageIntent(key, new Intent(_decision!.Attempt) { StartedAt = _startedAt }) { IsFirstLock = key.Equals(FirstLock) }
            : new ReadKey(key);
        if (await SendAsync(step).ConfigureAwait(false) is { } read && Failure is null) Keep(key, read);
    }

    private void Keep(ReadOnlyMemory<byte> key, KeyRead read)
    {
        _loaded[key] = read;
        _readBytes += Hold(key.Length + (read.Value?.Bytes.Length ?? 0));
        if (_readBytes > Transaction.MaximumReadBytes) Fail(new RequestTooLarge(_readBytes, Transaction.MaximumReadBytes));
    }

    /// <summary>Stages the writes. Each follows the previous commit's resolve of the same key.</summary>
    private async ValueTask StageAsync(BatchRun run, ulong snapshot)
    {
        FailIfOverdue();
        if (Failure is not null) return;
        var previous = Previous is { IsResolving: false } ? Previous : null;
        List<WriteRequest> steps = [.. previous?.Keys.Where(key => !run.Writes.ContainsKey(key)).Select(previous.ResolveOf) ?? []];
        foreach (var (key, (value, changes)) in run.Writes)
        {
            if (previous?.HasIntentIn(key) == true) steps.Add(previous.ResolveOf(key));
            var intent = new Intent(_decision!.Attempt) { Value = value, Changes = changes, Snapshot = snapshot, StartedAt = _startedAt };
            steps.Add(new StageIntent(key, intent) { ExpectedTag = run.Reads.Contains(key) ? _loaded[key].Tag : null });
        }

        var replies = await new StepPhase(services.Steps, steps, _deadline) { StopsAtFailure = true }.RunAsync().ConfigureAwait(false);
        List<WriteRequest> blocked = [];
        foreach (var (step, reply) in steps.Zip(replies))
        {
            if (step is StageIntent && reply is not null && MustResend(step, reply)) blocked.Add(step);
            else if (step is ResolveIntent && reply is KeyRead) previous!.OnResolved(step.Key);
            else if (step is ResolveIntent && reply is RequestFailure failure) Fail(failure);
        }

        await StepSender.ForEachAsync(blocked, async step => await SendAsync(step).ConfigureAwait(false)).ConfigureAwait(false);
        Invariant.Assert(Failure is not null || _stagedRevisions.Count == run.Writes.Count);
    }

    private async ValueTask ValidateReadsAsync(BatchRun run)
    {
        await ResolvePreviousAsync().ConfigureAwait(false);
        List<ReadOnlyMemory<byte>> keys = [];
        var largestBytes = 0;
        var totalBytes = 0L;
        foreach (var key in run.Reads)
        {
            if (_staged.Contains(key)) continue;
            keys.Add(key);
            var bytes = _loaded[key].Value?.Bytes.Length ?? 0;
            largestBytes = Math.Max(largestBytes, bytes);
            totalBytes += bytes;
        }

        // A vector is not worth its cost if it would omit most of the records.
        var fitsVector = totalBytes <= 2 * RegisterVectorQuery.RecordBytesFor(keys.Count);
        if (fitsVector && await TryReadTogetherAsync(keys, isSnapshot: false).ConfigureAwait(false) is { } together)
        {
            for (var index = 0; index < keys.Count; index++)
            {
                if (together.Registers[index] is { } register) Compare(keys[index], register.Tag);
            }

            keys = Unsettled(keys, together);
        }

        var limit = Math.Clamp(ValidationBytes / (largestBytes + 1), 2, StepSender.KeysInFlight);
        await StepSender.ForEachAsync(keys, ValidateAsync, limit).ConfigureAwait(false);
    }

    private async ValueTask ValidateAsync(ReadOnlyMemory<byte> key)
    {
        if (await SendAsync(new ReadKey(key) { IsValidation = true }).ConfigureAwait(false) is { } read) Compare(key, read.Tag);
    }

    private void Compare(ReadOnlyMemory<byte> key, ulong currentTag)
    {
        if (currentTag != _loaded[key].Tag) Fail(Contended, key);
    }

    /// <summary>A locking attempt decides even if it writes nothing, because only that proves that it has kept its locks.</summary>
    private async ValueTask DecideAsync(BatchRun run)
    {
        var failure = _decision is null ? null : await _decision.CommitAsync([.. run.Writes.Keys], FinishBy).ConfigureAwait(false);
        if (failure is RequestTimeout && run.Writes.Count > 0)
        {
            // The decision may still take effect, so only a recovery can resolve the intents.
            foreach (var member in batch) member.SetResult(failure);
        }
        else if (failure is not null)
        {
            Fail(failure.IsTransient ? failure : Contended);
        }
        else
        {
            CacheWrites(run);
            for (var i = 0; i < batch.Count; i++) batch[i].SetResult(run.Failures[i]);
            if (_decision is null) return;
            var state = new CommittedState(run, _loaded, _stagedRevisions);
            Commit = new UnresolvedCommit(services, _decision, _staged, state) { HeldBytes = _memory.HeldBytes };
        }
    }

    /// <summary>Brief transactions declare their keys, so they need no guesses.</summary>
    private void CacheWrites(BatchRun run)
    {
        var isBrief = batch.All(static member => member.Transaction.IsBrief);
        foreach (var (key, (value, _)) in run.Writes)
        {
            services.Pages.Update(key, value);
            if (!isBrief) services.Recent.Update(key, value);
        }
    }

    /// <summary>Returns null if the step is not done, in which case the attempt has failed.</summary>
    private async ValueTask<KeyRead?> SendAsync(ClientRequest step)
    {
        await ResolvePreviousAsync().ConfigureAwait(false);
        FailIfOverdue();
        while (Failure is null)
        {
            var reply = await services.Steps.SendAsync(step, _deadline).ConfigureAwait(false);
            if (!MustResend(step, reply)) return reply is KeyRead { Status: StepStatus.Done } read ? read : null;
        }

        return null;
    }

    /// <summary>Records the response to a read or a stage. Returns true if the step is blocked, and should wait again.</summary>
    private bool MustResend(ClientRequest step, ClientReply reply)
    {
        if (step is StageIntent && reply is KeyRead { Status: StepStatus.Done } or RequestTimeout) _staged.Add(step.Key);
        switch (reply)
        {
            case KeyRead { Status: StepStatus.Done } read:
                if (step is StageIntent { Intent.Changes: > 0 }) _stagedRevisions[step.Key] = read.Revision;
                return false;
            case KeyRead { Status: StepStatus.Blocked } when Environment.Now < _deadline:
                if (!WaitsWhenBlocked) Fail(Blocked);
                return WaitsWhenBlocked;
            case KeyRead:
                Fail(Contended, step.Key);
                return false;
            default:
                Fail(TransactionView.Validate(step.Key, Environment.Cluster.Ring!) ?? (RequestFailure)reply);
                return false;
        }
    }

    private void FailIfOverdue()
    {
        if (Environment.Now >= _deadline) Fail(new TransactionAborted("it did not finish before its timeout"));
    }

    private long Hold(long bytes)
    {
        if (!_memory.TryHold(bytes)) Fail(ValueMemory.Scarce);
        return bytes;
    }

    /// <summary>Records the first failure. A timeout before the decision is an abort, and must not look like an unknown outcome.</summary>
    private void Fail(RequestFailure? failure, ReadOnlyMemory<byte> key = default)
    {
        if (Failure is null) (Failure, ConflictingKey) = (failure is RequestTimeout ? TimedOut : failure, key);
    }
}
