namespace AkkaKv.Node;

/// <summary>A call that may use keys more than once, and can be aborted halfway. Each run is a <see cref="KeyTransaction"/>.</summary>
internal abstract class CompoundCall(RedisSession session) : DataCall(session)
{
    /// <summary>What the call's scripts have listed. It outlasts their runs.</summary>
    public ScriptListings Listings => field ??= new ScriptListings(Session);

    public sealed override ValueTask<CallResult> ApplyAsync(KeyView view) => ApplyAsync(view, writeError: null);

    /// <param name="view">The keys.</param>
    /// <param name="writeError">Why the keys cannot be changed atomically; null if they can.</param>
    public async ValueTask<CallResult> ApplyAsync(KeyView view, RespValue? writeError)
    {
        if (Watched?.HasChanged(view) == true) return CallResult.Aborted(RespValue.NullArray);
        var run = new KeyTransaction(this, view, writeError);
        return run.ToResult(await RunBodyAsync(run).ConfigureAwait(false));
    }

    /// <summary>Runs the call's commands, and returns its reply.</summary>
    protected abstract ValueTask<RespValue> RunBodyAsync(KeyTransaction run);
}
