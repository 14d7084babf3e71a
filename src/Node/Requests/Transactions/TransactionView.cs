using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The keys during one run of a transaction's body. A key that has not been loaded has a guessed value, or none.</summary>
internal sealed class TransactionView(BatchRun batch) : ITransactionKeys
{
    private static readonly KeyRead _missing = new(0);

    /// <summary>The keys that an ordinary run has used.</summary>
    private readonly HashSet<ReadOnlyMemory<byte>> _keys = new(KeyComparer.Instance);
    private RequestFailure? _failure;

    public long Now => batch.Now;

    public Ring Ring => batch.Ring;

    /// <summary>Set once the body has used an ordinary key or exceeded a limit. Nothing is then committed, so it should stop.</summary>
    public RequestFailure? Failure => _failure ?? batch.AttemptFailure;

    /// <summary>True if <see cref="Failure"/> is about a key that transactions cannot use.</summary>
    public bool HasOrdinaryKey => _failure is BadRequest { Limit: null } or NotReady;

    /// <summary>True if the run has used a key or a page that was not loaded, and may therefore be repeated.</summary>
    public bool HasGuessed => batch.Guessed.Count > 0 || HasRequestedPages;

    /// <summary>True if the run has lacked a page, and will therefore be repeated.</summary>
    public bool HasRequestedPages => batch.HasRequestedPages;

    /// <summary>True if the body runs on a <see cref="BodyThread"/>.</summary>
    public bool IsLarge => batch.Large is not null;

    /// <summary>Only <see cref="Set"/> may add to them.</summary>
    public WriteSet Writes { get; } = new(batch.Large, batch.Sizes.ResidentBytes);

    /// <summary>The keys that the run has used. Those of a large run include repetitions and the keys of earlier runs.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Keys =>
        IsLarge ? batch.Reads.Concat(batch.Guessed).Concat(Writes.All.Select(write => write.Key)) : _keys;

    /// <summary>About the number of <see cref="Keys"/>.</summary>
    public int KeyCount => IsLarge ? batch.Reads.Count + batch.Guessed.Count + Writes.Size.StoredKeys : _keys.Count;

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

    /// <summary>True if an earlier read has found no value in a key that the body has not written.</summary>
    public bool HasFoundMissing(ReadOnlyMemory<byte> key) => batch.HasFoundMissing(key);

    public void Set(ReadOnlyMemory<byte> key, StoredValue? value)
    {
        if (!TryUse(key)) return;
        Writes.Set(key, value);
        _failure = Writes.Size.ExcessOver(batch.Limits);
    }

    /// <summary>A page that the batch has written or loaded. The caller must verify it against a head that it has read.</summary>
    public StoredValue? FindPage(ReadOnlyMemory<byte> key) => TryGetWritten(key, out var written) ? written : batch.FindPage(key);

    /// <summary>Loads a page, and runs the body again.</summary>
    public void RequestPage(ReadOnlyMemory<byte> key) => batch.RequestPage(key);

    /// <summary>Loads the requested pages during an ordinary run, instead of repeating it. Must be called on its event loop.</summary>
    public ValueTask LoadRequestedPagesAsync() => batch.LoadRequestedPagesAsync();

    /// <summary>Loads the requested pages during a large run.</summary>
    public void WaitForRequestedPages() => batch.Wait(batch.LoadRequestedPagesAsync);

    /// <summary>Moves bytes that will be written out of memory, if the run is large.</summary>
    public ReadOnlyMemory<byte> Spill(ReadOnlyMemory<byte> bytes) => batch.Large?.Spill(bytes) ?? bytes;

    /// <summary>Ends an ordinary run, so that the transaction is repeated as a large one.</summary>
    public void Outgrow()
    {
        Invariant.Assert(!IsLarge);
        _failure ??= AttemptSteps.Outgrown;
    }

    /// <summary>Undoes the writes so far. The reads are still validated, so an error that the body returns is a real one.</summary>
    public void DiscardWrites() => Writes.Clear();

    /// <summary>Makes the writes visible to the following transactions of the batch.</summary>
    internal void End()
    {
        if (Failure is not null) return;
        batch.Writes.EnsureCapacity(Writes.Size.ChangedKeys);
        foreach (var (key, value) in Writes.All) batch.Set(key, value);
        Writes.Clear();
    }

    private bool TryGetWritten(ReadOnlyMemory<byte> key, out StoredValue? value)
    {
        var isWritten = Writes.TryGet(key, out var written);
        value = LargeWorkspace.Load(written);
        return isWritten;
    }

    private bool TryUse(ReadOnlyMemory<byte> key)
    {
        if (Failure is not null) return false;
        if (CollectionKeys.Contains(key.Span) || (!IsLarge && !_keys.Add(key))) return true;
        _failure = Validate(key, batch.Ring) ?? new TransactionSize { UsedKeys = _keys.Count }.ExcessOver(batch.Limits);
        return _failure is null;
    }
}
