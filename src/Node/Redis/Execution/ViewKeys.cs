using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Applies commands to the keys of a <see cref="TransactionView"/>.</summary>
internal sealed class ViewKeys(TransactionView view, IClusterClient cluster)
{
    /// <summary>Read in advance, because a script applies its commands on another thread.</summary>
    private readonly ClockOff? _clockFault = cluster.ClockFault;
    private bool _usesClock;

    public HashSet<byte[]> Used { get; } = new(KeyComparer.Instance);

    /// <summary>Why the run must not commit; usually null.</summary>
    public RequestFailure? Failure => view.Failure ?? (_usesClock ? _clockFault : null);

    public RespValue Apply(byte[] key, KeyAccess access, Func<KeyState, CommandArguments, RespValue> apply, CommandArguments arguments)
    {
        Used.Add(key);
        var before = access == KeyAccess.Overwrite ? KeySnapshot.Unread
            : view.Get(key) is { } value ? new KeySnapshot(Exists: true, value.Bytes, value.ContentType, value.ExpiresAt)
            : default;
        var state = before.ToState(view.Now, cluster.ValueBytesLimit);
        var reply = apply(state, arguments);
        if (!state.IsChanged) return reply;
        _usesClock |= state.ExpiresAt is not null;
        view.Set(key, state.Exists ? new StoredValue(state.Value, state.ContentType, state.ExpiresAt) : null);
        return reply;
    }
}
