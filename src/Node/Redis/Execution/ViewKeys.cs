using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Applies commands to the keys of a <see cref="TransactionView"/>.</summary>
internal sealed class ViewKeys(TransactionView view, KeyQueues queues)
{
    /// <summary>Read in advance, because a script applies its commands on another thread.</summary>
    private readonly ClockOff? _clockFault = queues.Cluster.ClockFault;

    /// <summary>The last hash and its stored form, which saves consecutive commands from decoding it.</summary>
    private (ReadOnlyMemory<byte> Bytes, HashValue? Decoded) _lastHash;
    private bool _usesClock;

    /// <summary>Why the current call must not commit; usually null.</summary>
    public RequestFailure? Failure => view.Failure ?? (_usesClock ? _clockFault : null);

    public PageFinder Pages { get; } = new(queues.Transactions!, view);

    public RespValue Apply(byte[] key, KeyAccess access, Func<KeyState, CommandArguments, RespValue> apply, CommandArguments arguments)
    {
        var state = Open(key, access);
        queues.Lookups.Record(access, state);
        var reply = apply(state, arguments);
        Store(state);
        return reply;
    }

    /// <summary>Returns a copy of a key for a command to change.</summary>
    public KeyState Open(byte[] key, KeyAccess access)
    {
        var before = access == KeyAccess.Overwrite ? KeySnapshot.Unread
            : view.Get(key) is { } value ? new KeySnapshot(Exists: true, value.Bytes, value.ContentType, value.ExpiresAt)
            : default;
        var state = before.ToState(view.Now, queues.Cluster.ValueBytesLimit);
        (state.StoredKey, state.PageSource) = (key, Pages);
        if (state.IsJsonHash && state.Value.Equals(_lastHash.Bytes)) (state.DecodedHash, _lastHash) = (_lastHash.Decoded, default);
        return state;
    }

    /// <summary>Writes the changes to a copy, if there are any.</summary>
    public void Store(KeyState state)
    {
        if (state.DecodedHash is { } hash) _lastHash = (state.Value, hash);
        if (!state.IsChanged) return;
        _usesClock |= state.ExpiresAt is not null;
        view.Set(state.StoredKey, state.Exists ? new StoredValue(state.Value, state.ContentType, state.ExpiresAt) : null);
        if (state.PageWrites is not { } pages) return;
        foreach (var (key, value) in pages) view.Set(key, value);
    }

    /// <summary>Keeps or undoes the writes since the previous call ended.</summary>
    public void EndCall(bool isKept)
    {
        if (!isKept) view.RollBackToSavepoint();
        view.SetSavepoint();
        _usesClock = false;
    }
}
