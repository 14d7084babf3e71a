namespace AkkaKv.Node;

/// <summary>A script or transaction in the queue of the key that it is expected to use.</summary>
/// <param name="call">The script or transaction.</param>
/// <param name="key">The stored key.</param>
/// <param name="writeError">Why the key cannot be changed atomically; null if it can.</param>
internal sealed class CallOperation(CompoundCall call, byte[] key, RespValue? writeError)
    : KeyOperation(key, call.MayWrite && writeError is null ? KeyAccess.Update : KeyAccess.Read)
{
    public override ReadLevel ReadLevel => call.Watched is null ? base.ReadLevel : ReadLevel.ETag;

    public override bool UsesTag => call.Watched is not null;

    public override bool HoldsValue => true;

    public override ValueTask<CallResult> ApplyAsync(KeyView view) => call.ApplyAsync(view, writeError);
}
