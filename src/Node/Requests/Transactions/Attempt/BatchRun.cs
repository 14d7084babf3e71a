using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One run of a batch of transactions, in order, on the keys that have been loaded. It collects their reads and writes.</summary>
internal sealed class BatchRun(CommitServices services, AttemptSteps steps, AttemptReads reads, AttemptPages pages)
{
    /// <summary>A large run loads its guessed keys after this many slices' worth of guesses, which also ends a loop on one.</summary>
    private const int GuessedSlices = 32;

    /// <summary>The keys that the run has read. A large run saves that memory, and depends on all keys that were loaded.</summary>
    private readonly HashSet<ReadOnlyMemory<byte>>? _reads = steps.Large is null ? new(KeyComparer.Instance) : null;

    /// <summary>The reads that are not loaded, with the values that were assumed for them.</summary>
    private readonly Dictionary<ReadOnlyMemory<byte>, StoredValue?> _guessed = new(KeyComparer.Instance);

    /// <summary>The pages that the run has lacked, and that are not loaded.</summary>
    private readonly HashSet<ReadOnlyMemory<byte>> _requestedPages = new(KeyComparer.Instance);
    private TransactionSize _written;
    private int _guesses;
    private bool _mustRepeat;

    public Ring Ring { get; } = services.Environment.Cluster.Ring!;

    /// <summary>Unix time in milliseconds.</summary>
    public long Now { get; } = services.Environment.WallTime;

    /// <summary>False to wait for each key that is not loaded, which only a large run can do.</summary>
    public required bool MayGuess { get; init; }

    public LargeWorkspace? Large => steps.Large;

    public TransactionSize Limits => steps.Limits;

    public SizeRules Sizes => services.Environment.Sizes;

    /// <summary>Set if the attempt has failed during the run.</summary>
    public RequestFailure? AttemptFailure => steps.Failure;

    /// <summary>The keys on whose stored state the run depends.</summary>
    public ICollection<ReadOnlyMemory<byte>> Reads => _reads ?? (ICollection<ReadOnlyMemory<byte>>)reads.Loaded.Keys;

    /// <summary>The keys that have been guessed, and are still not loaded.</summary>
    public IReadOnlyCollection<ReadOnlyMemory<byte>> Guessed => _guessed.Keys;

    public bool HasRequestedPages => _requestedPages.Count > 0;

    /// <summary>Each written key's last value, which may have been spilled, and the number of transactions that wrote it.</summary>
    public Dictionary<ReadOnlyMemory<byte>, (StoredValue? Value, uint Changes)> Writes { get; } = new(KeyComparer.Instance);

    /// <summary>True if a loaded page did not match its parent. Either the head has changed, or the collection is damaged.</summary>
    public bool HasMismatchedPage { get; private set; }

    public long WriteBytes => _written.ValueBytes + _written.PageBytes;

    /// <summary>For each transaction that has run, why it cannot commit; usually null.</summary>
    public List<RequestFailure?> Failures { get; } = [];

    /// <summary>Set if the last transaction, or all of them together, exceed the limits of the attempt.</summary>
    public RequestFailure? Excess =>
        TransactionSize.IsExceededBy(Failures[^1]) ? Failures[^1] : (_written with { UsedKeys = Reads.Count }).ExcessOver(Limits);

    /// <summary>True if the run, which has ended, would be the same now that its keys and pages are loaded.</summary>
    public bool HasGuessedRight => !_mustRepeat;

    /// <summary>Runs the bodies, and then loads what they have lacked.</summary>
    public async ValueTask RunAsync(IReadOnlyList<SubmittedTransaction> batch)
    {
        for (var i = 0; i < batch.Count && !steps.HasFailed; i++)
        {
            var transaction = batch[i].Transaction;
            if (Large is not null)
            {
                await RunOnThreadAsync(transaction, Large.Thread).ConfigureAwait(false);
                continue;
            }

            await RunBodyAsync(transaction).ConfigureAwait(false);
            steps.Fail(Excess);
        }

        steps.RecordProgress();
        _mustRepeat |= HasRequestedPages;
        var loadingPages = LoadRequestedPagesAsync();
        if (_guessed.Count > 0) await CheckGuessesAsync().ConfigureAwait(false);
        await loadingPages.ConfigureAwait(false);
    }

    public StoredValue? Get(ReadOnlyMemory<byte> key)
    {
        if (Writes.TryGetValue(key, out var write)) return write.Value;
        return Stored(key) is { } read ? read.Value : _guessed.GetValueOrDefault(key);
    }

    /// <summary>Null if the key has not been loaded.</summary>
    public KeyRead? Read(ReadOnlyMemory<byte> key)
    {
        var read = Stored(key);
        _mustRepeat |= read is null;
        return Writes.TryGetValue(key, out var write) ? new KeyRead((read?.Revision ?? 0) + write.Changes) { Value = write.Value } : read;
    }

    /// <summary>True if the run has already used a key, and found no value. It does not count as a read.</summary>
    public bool HasFoundMissing(ReadOnlyMemory<byte> key)
    {
        if (Writes.TryGetValue(key, out var write)) return write.Value is null;
        if (_guessed.TryGetValue(key, out var guess)) return guess is null;
        return Reads.Contains(key) && reads.Loaded[key].Value is null;
    }

    public void Set(ReadOnlyMemory<byte> key, StoredValue? value)
    {
        var (previous, changes) = Writes.GetValueOrDefault(key);
        _written = _written.WithWrite(key.Span, isFirst: changes == 0, previous, value);
        Writes[key] = (value, changes + 1);
    }

    public StoredValue? FindPage(ReadOnlyMemory<byte> key) =>
        LargeWorkspace.Load(Writes.TryGetValue(key, out var write) ? write.Value : pages.Find(key));

    public void RequestPage(ReadOnlyMemory<byte> key)
    {
        if (pages.Contains(key)) HasMismatchedPage = true;
        else _requestedPages.Add(key);
    }

    /// <summary>Loads the requested pages. Must be called on the event loop.</summary>
    public async ValueTask LoadRequestedPagesAsync()
    {
        await pages.LoadAsync(_requestedPages).ConfigureAwait(false);
        _requestedPages.Clear();
    }

    /// <summary>Blocks the thread of a large run while the event loop does some work.</summary>
    public void Wait(Func<ValueTask> work) => Large!.Thread.Wait(() =>
    {
        steps.RecordProgress();
        return work();
    });

    private static bool AreEqual(StoredValue? guess, StoredValue? stored) => guess is null || stored is null
        ? guess == stored
        : guess.Bytes.Span.SequenceEqual(stored.Bytes.Span) && guess with { Bytes = stored.Bytes } == stored;

    private ValueTask RunOnThreadAsync(Transaction transaction, BodyThread thread) => thread.RunAsync(() =>
    {
        var running = RunBodyAsync(transaction).AsTask();
        Invariant.Assert(running.IsCompleted);
        running.GetAwaiter().GetResult();
    });

    private async ValueTask RunBodyAsync(Transaction transaction)
    {
        var view = new TransactionView(this);
        await transaction.Body(view).ConfigureAwait(false);
        view.End();
        Failures.Add(view.Failure);
    }

    private async ValueTask CheckGuessesAsync()
    {
        await reads.LoadAsync([.. _guessed.Keys]).ConfigureAwait(false);
        foreach (var (key, guess) in _guessed)
        {
            var stored = reads.Loaded.GetValueOrDefault(key)?.Value;
            _mustRepeat |= !AreEqual(guess, stored);
            if (Large is null) services.Recent.Update(key, stored);
        }

        _guessed.Clear();
        _guesses = 0;
    }

    private KeyRead? Stored(ReadOnlyMemory<byte> key)
    {
        if (_reads is null) return StoredInLargeRun(key);
        var read = reads.Loaded.GetValueOrDefault(key);
        if (_reads.Add(key) && read is null) _guessed.Add(key, services.Recent.Find(key));
        return read;
    }

    private KeyRead? StoredInLargeRun(ReadOnlyMemory<byte> key)
    {
        if (_guesses >= GuessedSlices * Sizes.SliceKeys) Wait(CheckGuessesAsync);
        if (!MayGuess && !reads.Loaded.ContainsKey(key)) WaitForKey(key);
        if (reads.Loaded.TryGetValue(key, out var read))
            return read.Value is null ? read : read with { Value = LargeWorkspace.Load(read.Value) };
        _guessed[key] = null;
        _guesses++;
        return null;
    }

    private void WaitForKey(ReadOnlyMemory<byte> key) => Wait(() => reads.LoadAsync([key]));
}
