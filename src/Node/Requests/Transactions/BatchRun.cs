using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One run of a batch of transactions, in order, on the keys that have been loaded. It collects their reads and writes.</summary>
/// <param name="loaded">The keys that the attempt has read.</param>
/// <param name="pages">The pages that the attempt has loaded. They need no validation, because their head has their checksums.</param>
/// <param name="recent">The guesses for all other keys.</param>
/// <param name="ring">The ring.</param>
/// <param name="now">Unix time in milliseconds.</param>
internal sealed class BatchRun(
    IReadOnlyDictionary<ReadOnlyMemory<byte>, KeyRead> loaded, IReadOnlyDictionary<ReadOnlyMemory<byte>, StoredValue?> pages,
    RecentValues recent, Ring ring, long now)
{
    private bool _hasGuessedRevision;
    private int _writtenPages;

    public Ring Ring => ring;

    public long Now => now;

    /// <summary>The keys on whose stored state the run depends.</summary>
    public HashSet<ReadOnlyMemory<byte>> Reads { get; } = new(KeyComparer.Instance);

    /// <summary>The reads that were not loaded, with the values that were assumed for them.</summary>
    public Dictionary<ReadOnlyMemory<byte>, StoredValue?> Guessed { get; } = new(KeyComparer.Instance);

    /// <summary>Each written key's last value, and the number of transactions that wrote it.</summary>
    public Dictionary<ReadOnlyMemory<byte>, (StoredValue? Value, uint Changes)> Writes { get; } = new(KeyComparer.Instance);

    /// <summary>The pages that the run lacked, and that have not been loaded.</summary>
    public HashSet<ReadOnlyMemory<byte>> RequestedPages { get; } = new(KeyComparer.Instance);

    /// <summary>True if a loaded page did not match its parent. Either the head has changed, or the collection is damaged.</summary>
    public bool HasMismatchedPage { get; private set; }

    public long WriteBytes { get; private set; }

    /// <summary>For each transaction that has run, why it cannot commit; usually null.</summary>
    public List<RequestFailure?> Failures { get; } = [];

    /// <summary>Set if the transactions together exceed the limits of one.</summary>
    public RequestFailure? Excess =>
        Math.Max(Reads.Count, Writes.Count - _writtenPages) is > Transaction.MaximumKeys and var keys
            ? new TooManyEntries(keys, Transaction.MaximumKeys)
        : _writtenPages > Transaction.MaximumPages ? new TooManyEntries(_writtenPages, Transaction.MaximumPages)
        : WriteBytes > Transaction.MaximumWriteBytes ? new RequestTooLarge(WriteBytes, Transaction.MaximumWriteBytes)
        : null;

    /// <summary>True if the run would be the same now that the <see cref="Guessed"/> keys are loaded.</summary>
    public bool HasGuessedRight =>
        !_hasGuessedRevision && RequestedPages.Count == 0 && Guessed.All(guess => AreEqual(guess.Value, loaded[guess.Key].Value));

    public async ValueTask RunAsync(Transaction transaction)
    {
        var view = new TransactionView(this);
        await transaction.Body(view).ConfigureAwait(false);
        view.End();
        Failures.Add(view.Failure);
    }

    public StoredValue? Get(ReadOnlyMemory<byte> key) => Writes.TryGetValue(key, out var write) ? write.Value
        : Stored(key) is { } read ? read.Value
        : Guessed[key];

    /// <summary>Null if the key has not been loaded.</summary>
    public KeyRead? Read(ReadOnlyMemory<byte> key)
    {
        var read = Stored(key);
        _hasGuessedRevision |= read is null;
        return Writes.TryGetValue(key, out var write) ? new KeyRead((read?.Revision ?? 0) + write.Changes) { Value = write.Value } : read;
    }

    public void Set(ReadOnlyMemory<byte> key, StoredValue? value)
    {
        var (previous, changes) = Writes.GetValueOrDefault(key);
        WriteBytes += (value?.Bytes.Length ?? 0) - (previous?.Bytes.Length ?? 0);
        Writes[key] = (value, changes + 1);
        if (changes == 0 && CollectionKeys.Contains(key.Span)) _writtenPages++;
    }

    public StoredValue? FindPage(ReadOnlyMemory<byte> key) =>
        Writes.TryGetValue(key, out var write) ? write.Value : pages.GetValueOrDefault(key);

    public void RequestPage(ReadOnlyMemory<byte> key)
    {
        if (pages.ContainsKey(key)) HasMismatchedPage = true;
        else RequestedPages.Add(key);
    }

    private static bool AreEqual(StoredValue? guess, StoredValue? stored) => guess is null || stored is null
        ? guess == stored
        : guess.Bytes.Span.SequenceEqual(stored.Bytes.Span) && guess with { Bytes = stored.Bytes } == stored;

    private KeyRead? Stored(ReadOnlyMemory<byte> key)
    {
        var read = loaded.GetValueOrDefault(key);
        if (Reads.Add(key) && read is null) Guessed.Add(key, recent.Find(key));
        return read;
    }
}
