using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A copy of one key, which commits as one write. Used on the key's loop.</summary>
/// <param name="queues">The node's queues.</param>
/// <param name="onlyKey">The stored key.</param>
/// <param name="value">The value that was read, or <see cref="KeySnapshot.Unread"/>.</param>
/// <param name="tag">The tag of that value, if it is known.</param>
internal sealed class OneKeyView(KeyQueues queues, byte[] onlyKey, KeySnapshot value, ulong? tag) : KeyView(queues)
{
    private readonly long _now = queues.Cluster.Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>The running call's copy; null until it uses the key.</summary>
    private KeyState? _state;

    /// <summary>The decoded form of <see cref="Value"/>, if it is a hash that a call has used.</summary>
    private HashValue? _hash;

    /// <summary>The value after the calls that have ended.</summary>
    public KeySnapshot Value { get; private set; } = value;

    /// <summary>True if a call must load or write pages. The view must then not be committed.</summary>
    public bool NeedsTransaction { get; private set; }

    public override bool NeedsCommit => HasWritten || NeedsTransaction;

    public override bool IsExhausted => NeedsTransaction;

    public override PageFinder? Pages { get; } = queues.Transactions is { } engine ? new PageFinder(engine) { OnlyKey = onlyKey } : null;

    public override bool TryFind(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> name, out ReadOnlyMemory<byte> key)
    {
        key = onlyKey;
        return IsNamed(onlyKey, prefix, name);
    }

    public override ulong? TagOf(ReadOnlyMemory<byte> key)
    {
        Invariant.Assert(!HasWritten && key.Span.SequenceEqual(onlyKey));
        return tag;
    }

    public override bool ExpectsCleanup(ReadOnlyMemory<byte> key) =>
        Value.Exists && CleanupRevisions.MayFollow(new(Value.Value, Value.ContentType));

    protected override ValueTask<CallResult> StartAsync(ICall call) => Queues.Slice.ApplyAsync(call, this, Value.Value.Length);

    protected override bool LacksPages(CallResult result)
    {
        NeedsTransaction = Pages?.HasRequests == true || (result.IsDone && _state is { IsChanged: true } && WritesPages(_state));
        return NeedsTransaction;
    }

    protected override KeyState Open(ReadOnlyMemory<byte> key, KeyAccess access)
    {
        if (_state is not null) return _state;
        _state = Value.ToState(_now, Queues.Cluster.ValueBytesLimit);
        _state.StoredKey = onlyKey;
        _state.PageSource = Pages;
        _state.DecodedHash = _hash;
        return _state;
    }

    protected override void Store(KeyState state) => Invariant.Assert(state == _state);

    protected override void KeepCall()
    {
        if (_state is null) return;
        if (_state.IsChanged) Value = KeySnapshot.Of(_state);
        _hash = _state.DecodedHash;
        _state = null;
    }

    protected override void UndoCall()
    {
        // Commands change a decoded hash in place.
        if (_state is not null) _hash = null;
        _state = null;
    }

    /// <summary>The first collection counts too, because its transaction makes the ring exclude releases that would misread it.</summary>
    private bool WritesPages(KeyState changed) =>
        changed.PageWrites is not null || (changed.HeadType is not null && Queues.Transactions?.IsEnabled == false);
}
