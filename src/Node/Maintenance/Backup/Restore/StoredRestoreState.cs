using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reads and saves the cluster's <see cref="RestoreState"/>. Concurrent saves become siblings, which readers merge.</summary>
/// <param name="ask">Sends a request to this node's router.</param>
internal sealed class StoredRestoreState(Func<IProtocolMessage, Task<ClientReply>> ask)
{
    public static RestoreException ReplacedBy(RestoreState later) => RestoreException.Refused(
        $"A restore of backup {later.BackupId} has replaced this one. When it ends, 'akkakv status' shows whether keys are still missing.");

    /// <summary>Returns the latest restore; null if there has been none.</summary>
    public async Task<RestoreState?> ReadAsync() => (await ReadWithContextAsync().ConfigureAwait(false)).State;

    /// <summary>Saves the state, unless a later one is stored. Returns its merge with the stored one.</summary>
    public async Task<RestoreState> SaveAsync(RestoreState state)
    {
        var (stored, context) = await ReadWithContextAsync().ConfigureAwait(false);
        if (stored?.Id > state.Id) throw ReplacedBy(stored);
        if (stored is not null) state = stored.Id == state.Id ? stored.MergedWith(state) : state.After(stored);
        if (ReferenceEquals(state, stored)) return state;
        var put = new Put(RestoreState.Key, state.Encode())
        {
            IsFromNode = true,
            IsStrict = true,
            W = Consistency.Quorum,
            Context = context,
        };
        return await ask(put).ConfigureAwait(false) is RequestFailure failure
            ? throw RestoreException.Of("The state of the restore cannot be saved", failure)
            : state;
    }

    /// <summary>A missing key has a context too. A put without one would replace a concurrent save.</summary>
    private async Task<(RestoreState? State, ReadOnlyMemory<byte> Context)> ReadWithContextAsync()
    {
        var get = new Get(RestoreState.Key) { IsFromNode = true, IsStrict = true, R = Consistency.Quorum };
        var reply = await ask(get).ConfigureAwait(false);
        if (reply is RequestFailure failure) throw RestoreException.Of("The state of the restore cannot be read", failure);
        if (reply is not Found found) return (null, ((NotFound)reply).Context);
        var states = found.Versions.Where(version => !version.IsDeleted).Select(version => RestoreState.Decode(version.Value.Span));
        return (states.Aggregate(default(RestoreState), (merged, state) => merged?.MergedWith(state) ?? state), found.Context);
    }
}
