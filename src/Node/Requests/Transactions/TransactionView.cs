using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The keys during one run of a transaction's body. A key that has not been loaded has a guessed value, or none.</summary>
internal sealed class TransactionView(BatchRun batch) : ITransactionKeys
{
    private static readonly KeyRead _missing = new(0);

    private readonly HashSet<ReadOnlyMemory<byte>> _keys = new(KeyComparer.Instance);
    private readonly Dictionary<ReadOnlyMemory<byte>, StoredValue?> _writes = new(KeyComparer.Instance);

    /// <summary>The writes before the savepoint, which <see cref="_writes"/> overrides.</summary>
    private Dictionary<ReadOnlyMemory<byte>, StoredValue?>? _saved;
    private long _savedBytes;
    private long _writeBytes;

    public long Now => batch.Now;

    /// <summary>Set once the body has used an ordinary key or exceeded a limit. Nothing is then committed, so it should stop.</summary>
    public RequestFailure? Failure { get; private set; }

    /// <summary>True if the run has used a key that was not loaded, and may therefore be repeated.</summary>
    public bool HasGuessed => batch.Guessed.Count + batch.RequestedPages.Count > 0;

    public long WriteBytes => _writeBytes;

    /// <summary>The keys that the run has used.</summary>
    public IReadOnlyCollection<ReadOnlyMemory<byte>> Keys => _keys;

    /// <summary>Why transactions cannot use a key; null if they can.</summary>
    public static RequestFailure? Validate(ReadOnlyMemory<byte> key, Ring ring) =>
        key.Length is < 1 or > KeyLimits.MaximumBytes ? new KeyTooLarge(key.Length, KeyLimits.MaximumBytes)
        : ring.Conflicts.AllowsTransactions(key.Span) ? null
        : ring.Conflicts.IsBecomingStrong(key.Span) ? new NotReady($"{TransactionEvaluator.Describe(key)} is still becoming strong")
        : ring.Conflicts.IsStrong(key.Span) ? new NotReady($"{TransactionEvaluator.Describe(key)} is becoming ordinary")
        : new BadRequest(
            $"A transaction needs strong keys, but {TransactionEvaluator.Describe(key)} is ordinary. Nothing was changed. "
            + "Use a prefix that `akkakv cluster rules` lists as strong, or make one strong: "
            + "`akkakv cluster rule PREFIX strong`, then `akkakv cluster commit`.");

    /// <summary>A key's value. Unlike <see cref="Read"/>, it does not depend on the stored state of a key that has been written.</summary>
    public StoredValue? Get(ReadOnlyMemory<byte> key) =>
        !TryUse(key) ? null : TryGetWritten(key, out var written) ? written : batch.Get(key);

    public KeyRead Read(ReadOnlyMemory<byte> key)
    {
        var read = (TryUse(key) ? batch.Read(key) : null) ?? _missing;
        return TryGetWritten(key, out var written) ? new KeyRead(read.Revision + 1) { Value = written } : read;
    }

    public void Set(ReadOnlyMemory<byte> key, StoredValue? value)
    {
        if (!TryUse(key)) return;
        TryGetWritten(key, out var previous);
        _writeBytes += (value?.Bytes.Length ?? 0) - (previous?.Bytes.Length ?? 0);
        _writes[key] = value;
        if (_writeBytes > Transaction.MaximumWriteBytes) Failure = new RequestTooLarge(_writeBytes, Transaction.MaximumWriteBytes);
    }

    /// <summary>A page that the batch has written or loaded. The caller must verify it against a head that it has read.</summary>
    public StoredValue? FindPage(ReadOnlyMemory<byte> key) => TryGetWritten(key, out var written) ? written : batch.FindPage(key);

    /// <summary>Loads a page, and runs the body again.</summary>
    public void RequestPage(ReadOnlyMemory<byte> key) => batch.RequestPage(key);

    /// <summary>Undoes the writes so far. The reads are still validated, so an error that the body returns is a real one.</summary>
    public void DiscardWrites()
    {
        (_saved, _savedBytes) = (null, 0);
        RollBackToSavepoint();
    }

    public void SetSavepoint()
    {
        foreach (var (key, value) in _writes) (_saved ??= new(KeyComparer.Instance))[key] = value;
        _writes.Clear();
        _savedBytes = _writeBytes;
    }

    /// <summary>Undoes the writes since the last savepoint, or since the start.</summary>
    public void RollBackToSavepoint()
    {
        _writes.Clear();
        _writeBytes = _savedBytes;
    }

    /// <summary>Makes the writes visible to the following transactions of the batch.</summary>
    internal void End()
    {
        if (Failure is not null) return;
        if (_saved is not null) SetSavepoint();
        foreach (var (key, value) in _saved ?? _writes) batch.Set(key, value);
    }

    private bool TryGetWritten(ReadOnlyMemory<byte> key, out StoredValue? value) =>
        _writes.TryGetValue(key, out value) || _saved?.TryGetValue(key, out value) == true;

    private bool TryUse(ReadOnlyMemory<byte> key)
    {
        if (Failure is not null || CollectionKeys.Contains(key.Span) || !_keys.Add(key)) return Failure is null;
        Failure = _keys.Count > Transaction.MaximumKeys
            ? new TooManyEntries(_keys.Count, Transaction.MaximumKeys)
            : Validate(key, batch.Ring);
        return Failure is null;
    }
}
