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
/// reads keys by staging a lock, so they need no validation, and waits as <see cref="Intent.WaitsFor"/> allows.</para>
/// <para>An optimistic attempt may chain to the previous one. It resolves that attempt's intents before it validates, and before any step
/// that could wait, because the holder of another key may be waiting for them.</para>
/// </remarks>
internal sealed class CommitAttempt
{
    /// <summary>A body that discovers its keys one by one would take quadratic time, so it becomes large after this many runs.</summary>
    private const int OrdinaryRuns = 24;

    /// <summary>A large attempt guesses in this many runs, which loads keys together. Its next run waits for each key instead.</summary>
    private const int GuessingRuns = 4;

    private readonly CommitServices _services;
    private readonly IReadOnlyList<SubmittedTransaction> _batch;
    private readonly AttemptSteps _steps;
    private readonly ValueMemory _memory;
    private readonly AttemptReads _reads;
    private readonly AttemptPages _pages;

    /// <summary>The <see cref="KeyLists"/> that have been staged; null if the decision names the written keys itself.</summary>
    private List<ReadOnlyMemory<byte>>? _keyLists;

    public CommitAttempt(CommitServices services, IReadOnlyList<SubmittedTransaction> batch, AttemptSteps steps)
    {
        Invariant.Assert(steps.Previous is null || steps.StartedAt == 0);
        Invariant.Assert(steps.Large is null || batch.Count == 1);
        _services = services;
        _batch = batch;
        _steps = steps;
        _memory = new ValueMemory(services.Values, services.Environment.Cluster);
        _reads = new AttemptReads(services, steps, _memory);
        _pages = new AttemptPages(services, steps, _memory);
    }

    /// <summary>Set if the attempt has committed intents. The caller must resolve them.</summary>
    public UnresolvedCommit? Commit { get; private set; }

    /// <inheritdoc cref="AttemptReads.HasWaitedForMemory"/>
    public bool HasWaitedForMemory => _reads.HasWaitedForMemory;

    /// <summary>The last run of the bodies, if any.</summary>
    public BatchRun? Run { get; private set; }

    private TransactionEnvironment Environment => _services.Environment;

    /// <summary>The deadline of a decision or a rollback. Cutting either short would leave intents.</summary>
    private long FinishBy => Environment.Cluster.FinishBy(_steps.Deadline);

    /// <summary>Afterward, either the steps have a failure, or the transactions have their responses.</summary>
    /// <param name="reads">The keys to read before the first run.</param>
    public async ValueTask RunAsync(IReadOnlyList<ReadOnlyMemory<byte>> reads)
    {
        try
        {
            await RunBodiesAsync(reads).ConfigureAwait(false);
            if (!_steps.HasFailed) await PrepareAsync(Run!).ConfigureAwait(false);
            if (!_steps.HasFailed) await DecideAsync(Run!).ConfigureAwait(false);
            await _steps.ResolvePreviousAsync().ConfigureAwait(false);
            if (_steps is { HasFailed: true, Decision: { } decision }) await RollBackAsync(decision.Attempt).ConfigureAwait(false);
        }
        catch when (_steps.Decision is not null)
        {
            _steps.Decision.IsAbandoned = true;
            throw;
        }
        finally
        {
            if (Commit is null) await ReleaseAsync().ConfigureAwait(false);
        }
    }

    private async ValueTask RunBodiesAsync(IReadOnlyList<ReadOnlyMemory<byte>> reads)
    {
        if (_steps.IsLocking) await BeginLockingAsync(reads).ConfigureAwait(false);
        var isReadOnly = _batch.All(static member => member.Transaction.Writes.Count == 0);
        await _reads.LoadAsync(reads, isSnapshot: isReadOnly && _steps.Previous is null).ConfigureAwait(false);
        for (var runs = 0; !_steps.HasFailed && Run?.HasGuessedRight != true; runs++)
        {
            if (runs == OrdinaryRuns)
            {
                _steps.Fail(AttemptSteps.Outgrown);
                return;
            }

            _steps.Large?.BeginRun();
            Run = new BatchRun(_services, _steps, _reads, _pages) { MayGuess = _steps.Large is null || runs < GuessingRuns };
            await Run.RunAsync(_batch).ConfigureAwait(false);
        }

        // A large run can exceed a limit because of a wrong guess, so only the last one counts.
        if (!_steps.HasFailed) _steps.Fail(Run!.Excess);
    }

    private async ValueTask BeginLockingAsync(IReadOnlyList<ReadOnlyMemory<byte>> reads)
    {
        await _steps.CheckOutagesAsync(reads).ConfigureAwait(false);
        if (_steps.HasFailed) return;
        await _steps.RentDecisionAsync(reads.Concat(_batch.SelectMany(static member => member.Transaction.Writes))).ConfigureAwait(false);
        if (!_steps.FirstLock.IsEmpty) await _reads.LoadAsync([_steps.FirstLock]).ConfigureAwait(false);
    }

    private async ValueTask PrepareAsync(BatchRun run)
    {
        if (run.Writes.Count == 0)
        {
            if (!_reads.AreConsistent(run.Reads.Count) || run.HasMismatchedPage)
                await _reads.ValidateAsync(run.Reads).ConfigureAwait(false);
            return;
        }

        if (_steps.Large is null && !_memory.TryHold(run.WriteBytes)) _steps.Fail(ValueMemory.Scarce);
        await _steps.CheckOutagesAsync(run.Writes.Keys).ConfigureAwait(false);
        if (_steps is { HasFailed: false, Decision: null }) await _steps.RentDecisionAsync(run.Writes.Keys).ConfigureAwait(false);
        if (_steps.HasFailed) return;

        // An outdated snapshot would cost a whole attempt.
        var near = _steps.Decision!.Token;
        if (_steps.Large is not null) await _services.Snapshot.ReadAsync(near).ConfigureAwait(false);
        var snapshot = _services.Snapshot.LastSeen;
        _steps.FailIfOverdue();
        if (_steps.HasFailed) return;
        if (_steps.Large is null) await StageAsync(run, snapshot).ConfigureAwait(false);
        else await StageInSlicesAsync(run, snapshot).ConfigureAwait(false);
        if (_steps.HasFailed) return;

        var marker = _services.Snapshot.ReadAsync(near);
        await _reads.ValidateAsync(run.Reads).ConfigureAwait(false);
        var reply = await marker.ConfigureAwait(false);
        if (reply is not KeyRead read) _steps.Fail((RequestFailure)reply);
        else if (TransactionKeys.SnapshotOf(read.Value) != snapshot) _steps.Fail(AttemptSteps.Contended);
        else if (Environment.Now >= _steps.Deadline) _steps.Fail(AttemptSteps.TimedOut);
    }

    /// <summary>Stages the writes. Each follows the previous commit's resolve of the same key.</summary>
    private async ValueTask StageAsync(BatchRun run, ulong snapshot)
    {
        var previous = _steps.Previous is { IsResolving: false } ? _steps.Previous : null;
        List<WriteRequest> steps = [.. previous?.Keys.Where(key => !run.Writes.ContainsKey(key)).Select(previous.ResolveOf) ?? []];
        foreach (var key in run.Writes.Keys)
        {
            if (previous?.HasIntentIn(key) == true) steps.Add(previous.ResolveOf(key));
            steps.Add(StageOf(run, key, snapshot));
        }

        await _steps.StageAsync(steps).ConfigureAwait(false);
        Invariant.Assert(_steps.HasFailed || _steps.StagedRevisions.Count == run.Writes.Count);
    }

    private async ValueTask StageInSlicesAsync(BatchRun run, ulong snapshot)
    {
        await StageKeyListsAsync(run).ConfigureAwait(false);

        // The heads come before their pages, so that an attempt with an outdated head fails before it blocks any page.
        var keys = run.Writes.Keys.Where(key => !IsPage(key)).Concat(run.Writes.Keys.Where(IsPage));
        foreach (var slice in Slices.Paced(Environment, keys, RecordBytesOf).TakeWhile(_ => !_steps.HasFailed))
            await StageSliceAsync([.. slice.Select(key => StageOf(run, key, snapshot))]).ConfigureAwait(false);

        static bool IsPage(ReadOnlyMemory<byte> key) => CollectionKeys.Contains(key.Span);
    }

    private async ValueTask StageKeyListsAsync(BatchRun run)
    {
        var nameBytes = run.Writes.Keys.Sum(KeyLists.BytesOf);
        if (nameBytes <= Environment.Sizes.KeyListBytes) return;
        _keyLists = [];
        var attempt = _steps.Decision!.Attempt;
        foreach (var (key, value) in KeyLists.Of(attempt, run.Writes.Keys, Environment.Sizes.KeyListBytes, run.Ring.OwnerSets))
        {
            if (_steps.HasFailed) return;
            _keyLists.Add(key);
            var intent = new Intent(attempt) { Value = value, Changes = 1, StartedAt = _steps.StartedAt };
            await StageSliceAsync([new StageIntent(key, intent)]).ConfigureAwait(false);
        }
    }

    private async ValueTask StageSliceAsync(List<WriteRequest> stages)
    {
        _steps.StagedRevisions.Clear();
        await _steps.StageAsync(stages).ConfigureAwait(false);
        Invariant.Assert(_steps.HasFailed || _steps.StagedRevisions.Count == stages.Count);
    }

    private StageIntent StageOf(BatchRun run, ReadOnlyMemory<byte> key, ulong snapshot)
    {
        var (value, changes) = run.Writes[key];
        var intent = new Intent(_steps.Decision!.Attempt)
        {
            Value = LargeWorkspace.Load(value),
            Changes = changes,
            Snapshot = snapshot,
            StartedAt = _steps.StartedAt,
        };
        return new StageIntent(key, intent) { ExpectedTag = run.Reads.Contains(key) ? _reads.Loaded[key].Tag : null };
    }

    /// <summary>The known size of a key's old and new values.</summary>
    private long RecordBytesOf(ReadOnlyMemory<byte> key)
    {
        if (KeyLists.Contains(key)) return Environment.Sizes.KeyListBytes;
        var oldBytes = _pages.Find(key)?.Bytes.Length ?? _reads.BytesOf(key);
        return oldBytes + (Run?.Writes.GetValueOrDefault(key).Value?.Bytes.Length ?? 0);
    }

    /// <summary>A locking attempt decides even if it writes nothing, because only that proves that it has kept its locks.</summary>
    private async ValueTask DecideAsync(BatchRun run)
    {
        var decision = _steps.Decision;
        var failure = decision is null
            ? null
            : await decision.CommitAsync(_keyLists ?? [.. run.Writes.Keys], FinishBy).ConfigureAwait(false);
        if (failure is RequestTimeout && run.Writes.Count > 0)
        {
            // The decision may still take effect, so only a recovery can resolve the intents.
            foreach (var member in _batch) member.SetResult(failure);
        }
        else if (failure is not null)
        {
            _steps.Fail(failure.IsTransient ? failure : AttemptSteps.Contended);
        }
        else
        {
            CacheWrites(run);
            for (var i = 0; i < _batch.Count; i++) _batch[i].SetResult(run.Failures[i]);
            if (decision is null) return;
            var state = new CommittedState(run, _reads.Loaded, _steps.StagedRevisions);
            Commit = new UnresolvedCommit(_services, decision, _steps.Staged, state)
            {
                HeldBytes = _memory.HeldBytes,
                SliceBytesOf = _steps.Large is null ? null : RecordBytesOf,
                Lists = _keyLists,
            };
        }
    }

    /// <summary>Brief transactions declare their keys, so they need no guesses.</summary>
    private void CacheWrites(BatchRun run)
    {
        var needsGuesses = _steps.Large is null && !_batch.All(static member => member.Transaction.IsBrief);
        foreach (var (key, (value, _)) in run.Writes)
        {
            if (value is null || !SpillFile.IsSpilled(value.Bytes)) _services.Pages.Update(key, value);
            if (needsGuesses) _services.Recent.Update(key, value);
        }
    }

    private ValueTask<bool> RollBackAsync(AttemptId attempt) => _steps.Large is null
        ? _services.Steps.ResolveAsync([.. _steps.Staged], attempt, isCommitted: false, FinishBy)
        : _services.Steps.ResolveInSlicesAsync(_steps.Staged, attempt, isCommitted: false, RecordBytesOf);

    private async ValueTask ReleaseAsync()
    {
        _services.Values.Return(_memory.HeldBytes);
        if (_steps.Decision is { } decision) await _services.Decisions.ReturnAsync(decision).ConfigureAwait(false);
    }
}
