using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Applies commands to the keys of a <see cref="TransactionView"/>.</summary>
internal sealed class ViewKeys(TransactionView view, IClusterClient cluster)
{
    /// <summary>Read in advance, because a script applies its commands on another thread.</summary>
    private readonly ClockOff? _clockFault = cluster.ClockFault;

    /// <summary>The last hash and its stored form, which saves consecutive commands from decoding it.</summary>
    private (ReadOnlyMemory<byte> Bytes, HashValue? Decoded) _lastHash;
    private bool _usesClock;

    /// <summary>Why the current call must not commit; usually null.</summary>
    public RequestFailure? Failure => view.Failure ?? (_usesClock ? _clockFault : null);

    public RespValue Apply(byte[] key, KeyAccess access, Func<KeyState, CommandArguments, RespValue> apply, CommandArguments arguments)
    {
        var before = access == KeyAccess.Overwrite ? KeySnapshot.Unread
            : view.Get(key) is { } value ? new KeySnapshot(Exists: true, value.Bytes, value.ContentType, value.ExpiresAt)
            : default;
        var state = before.ToState(view.Now, cluster.ValueBytesLimit);
        if (state.IsHash && state.Value.Equals(_lastHash.Bytes)) (state.DecodedHash, _lastHash) = (_lastHash.Decoded, default);
        var reply = apply(state, arguments);
        if (state.DecodedHash is { } hash) _lastHash = (state.Value, hash);
        if (!state.IsChanged) return reply;
        _usesClock |= state.ExpiresAt is not null;
        view.Set(key, state.Exists ? new StoredValue(state.Value, state.ContentType, state.ExpiresAt) : null);
        return reply;
    }

    /// <summary>Keeps or undoes the writes since the previous call ended.</summary>
    public void EndCall(bool isKept)
    {
        if (!isKept) view.RollBackToSavepoint();
        view.SetSavepoint();
        _usesClock = false;
    }
}
