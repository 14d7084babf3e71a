using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The keys and pages of a <see cref="TransactionView"/>, which the engine commits in two phases.</summary>
internal sealed class TransactionKeyView(KeyQueues queues, TransactionView view) : KeyView(queues)
{
    /// <summary>Read in advance, because a script applies its commands on another thread.</summary>
    private readonly ClockOff? _clockFault = queues.Cluster.ClockFault;

    /// <summary>The last hash and its stored form, which saves consecutive commands from decoding it.</summary>
    private (ReadOnlyMemory<byte> Bytes, HashValue? Decoded) _lastHash;
    private bool _usesClock;

    /// <summary>The key to which the calls are limited; null for none.</summary>
    public byte[]? OnlyKey { get; init; }

    /// <summary>True if a call has changed a collection that has pages.</summary>
    public bool HasWrittenPages { get; private set; }

    /// <summary>The number of keys that the calls have used.</summary>
    public int KeyCount => view.Keys.Count;

    public override bool HasAllKeys => OnlyKey is null;

    /// <summary>Even a result that has changed nothing may rest on a guess, or on reads that are not validated yet.</summary>
    public override bool NeedsCommit => true;

    public override bool IsExhausted => view.Failure is not null;

    public override long WriteBytes => view.WriteBytes;

    public override RequestFailure? Failure => view.Failure ?? (_usesClock ? _clockFault : null);

    public override PageFinder Pages { get; } = new(queues.Transactions!, view);

    public override bool TryFind(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> name, out ReadOnlyMemory<byte> key)
    {
        key = OnlyKey ?? [.. prefix, .. name];
        return OnlyKey is null || IsNamed(OnlyKey, prefix, name);
    }

    public override ulong? TagOf(ReadOnlyMemory<byte> key) => view.Read(key).Tag;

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
        if (state.PageWrites is not { } pages) return;
        HasWrittenPages = true;
        foreach (var (key, value) in pages) view.Set(key, value);
    }

    protected override void KeepCall()
    {
        view.SetSavepoint();
        _usesClock = false;
    }

    protected override void UndoCall()
    {
        view.RollBackToSavepoint();
        _usesClock = false;
    }
}
