using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The keys and pages of a <see cref="TransactionView"/>, which the engine commits in two phases.</summary>
internal sealed class TransactionKeyView(KeyQueues queues, TransactionView view) : KeyView(queues)
{
    /// <summary>A batch takes no further call beyond this many keys, so that it rarely becomes a large transaction.</summary>
    private const int BatchKeys = Transaction.OrdinaryKeys * 3 / 4;

    /// <summary>Read in advance, because a script applies its commands on another thread.</summary>
    private readonly ClockOff? _clockFault = queues.Cluster.ClockFault;

    /// <summary>The last hash and its stored form, which saves consecutive commands from decoding it.</summary>
    private (ReadOnlyMemory<byte> Bytes, HashValue? Decoded) _lastHash;
    private bool _usesClock;
    private DeferredRoots? _roots;

    /// <summary>The key to which the calls are limited; null for none.</summary>
    public byte[]? OnlyKey { get; init; }

    /// <summary>True if a call has changed a collection that has pages.</summary>
    public bool HasWrittenPages { get; private set; }

    public TransactionView Stored => view;

    /// <summary>The number of keys that the calls have used.</summary>
    public int KeyCount => view.KeyCount;

    public override bool HasAllKeys => OnlyKey is null;

    /// <summary>Even a result that has changed nothing may rest on a guess, or on reads that are not validated yet.</summary>
    public override bool NeedsCommit => true;

    public override bool IsExhausted =>
        view.Failure is not null || KeyCount > BatchKeys || _roots?.IsFull == true;

    public override long WriteBytes => view.Writes.Size.ValueBytes + view.Writes.Size.PageBytes;

    public override RequestFailure? Failure => view.Failure ?? (_usesClock ? _clockFault : null);

    public override PageFinder Pages { get; } = new(queues.Transactions!, view) { DefersFlush = true };

    public override bool TryFind(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> name, out ReadOnlyMemory<byte> key)
    {
        key = OnlyKey ?? [.. prefix, .. name];
        return OnlyKey is null || IsNamed(OnlyKey, prefix, name);
    }

    public override ulong? TagOf(ReadOnlyMemory<byte> key) => view.Read(key).Tag;

    public override bool ExpectsCleanup(ReadOnlyMemory<byte> key) => view.Get(key) is { } value && CleanupRevisions.MayFollow(value);

    public override bool WasOnlyCleanedSince(ReadOnlyMemory<byte> key, ulong tag) => CleanupRevisions.AreOnlyChangesSince(view, key, tag);

    public override async ValueTask FinishAsync()
    {
        if (_roots is not null) HasWrittenPages |= await _roots.FlushAsync().ConfigureAwait(false);
    }

    /// <summary>The later calls still run, so that their pages are loaded together.</summary>
    protected override bool LacksPages(CallResult result) => Pages.SubmitRequests();

    protected override KeyState Open(ReadOnlyMemory<byte> key, KeyAccess access)
    {
        var before = access == KeyAccess.Overwrite ? KeySnapshot.Unread : KeySnapshot.Of(view.Get(key));
        var state = before.ToState(view.Now, Queues.Cluster.ValueBytesLimit);
        state.StoredKey = key;
        state.PageSource = Pages;
        if (state.IsJsonHash && state.Value.Equals(_lastHash.Bytes))
        {
            state.DecodedHash = _lastHash.Decoded;
            _lastHash = default;
        }

        return state;
    }

    protected override void Store(KeyState state)
    {
        if (state.DecodedHash is { } hash) _lastHash = (state.Value, hash);
        if (!state.IsChanged) return;
        _usesClock |= state.ExpiresAt is not null;
        view.Set(state.StoredKey, state.Exists ? new StoredValue(state.Value, state.ContentType, state.ExpiresAt) : null);
        if (CollectionHead.HasBuffers(state.Value, state.ContentType))
        {
            _roots ??= new DeferredRoots(view, Pages);
            _roots.Add(state.StoredKey, state.Value.Length);
        }

        if (state.PageWrites is not { } pages) return;
        HasWrittenPages = true;
        foreach (var (key, value) in pages) view.Set(key, value);
    }

    protected override void KeepCall()
    {
        view.Writes.SetSavepoint();
        _usesClock = false;
    }

    protected override void UndoCall()
    {
        view.Writes.RollBackToSavepoint();
        _usesClock = false;
    }
}
