using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Asks the coordinator's local replica to store hints for a record. The response is <see cref="ReplicaStored"/> once they are durable, or
/// <see cref="ReplicaRefusal"/>. Never leaves the process.
/// </summary>
/// <param name="Store">
/// The record. The replica usually has it already, but stores it again if it was handed off and removed in the meantime.
/// </param>
/// <param name="Targets">The replicas that may be missing the record.</param>
internal sealed record StoreHintsRequest(ReplicaStore Store, IReadOnlyList<ReplicaId> Targets) : ReplicaRequest
{
    /// <inheritdoc/>
    internal override Token? RowToken => Store.RowToken;
}

/// <summary>
/// Tells a store that a hint's target has acknowledged a record. The hint is removed if it has not changed since it was read, or if the
/// acknowledged record is still current. The local copy is removed if nothing else needs it. The response is <see cref="ReplicaStored"/>
/// once that is durable. Never leaves the process.
/// </summary>
/// <param name="Key">The key.</param>
/// <param name="Target">The hint's target, or the default to remove a fallback copy that has no hint.</param>
/// <param name="HintHash">The hash in the hint, which was read before the record.</param>
/// <param name="RecordHash">The hash of the acknowledged record; 0 if there was none to send.</param>
internal sealed record RemoveHintRequest(ReadOnlyMemory<byte> Key, ReplicaId Target, ulong HintHash, ulong RecordHash) : ReplicaRequest
{
    /// <inheritdoc/>
    internal override Token? RowToken => Token.Of(Key.Span);
}

/// <summary>Writes and removes hints, and the fallback copies stored with them, as part of a store's commits.</summary>
/// <param name="index">The node's hints.</param>
/// <param name="self">This node, which needs no hint.</param>
/// <param name="isOwned">Whether this node is or is becoming a replica of a token, in which case the record outlives its hints.</param>
/// <param name="time">The clock that timestamps hints.</param>
internal sealed class HintStore(HintIndex index, ReplicaId self, Func<Token, bool> isOwned, TimeProvider time)
{
    /// <summary>True if there are hints for any of these tokens.</summary>
    public bool HoldsAny(Token first, Token last) => index.AnyIn(first, last);

    /// <summary>Adds a hint to a commit.</summary>
    /// <param name="round">The commit.</param>
    /// <param name="key">The key.</param>
    /// <param name="target">The replica that may be missing the record.</param>
    /// <param name="record">The record as of this commit.</param>
    /// <param name="recordBytes">The record's size.</param>
    public void Store(CommitRound round, ReadOnlyMemory<byte> key, ReplicaId target, Record record, int recordBytes)
    {
        if (target == default || target == self) return;
        var token = Token.Of(key.Span);
        var hint = new HintValue(record.Hash(key.Span), time.GetUtcNow().ToUnixTimeMilliseconds(), isOwned(token) ? 0 : recordBytes);
        if (index.Put(target, token, hint)) round.Batch.Put(HintRow.Of(target, key.Span), HintRow.ValueOf(hint));
    }

    /// <summary>
    /// Adds the removal of an unchanged hint on an owner to a commit. Returns false in any other case, which requires the key's row.
    /// </summary>
    public bool TryRemoveWithoutRow(CommitRound round, Token token, RemoveHintRequest settle)
    {
        if (!isOwned(token) || index.HashOf(settle.Target, token) != settle.HintHash) return false;
        if (index.Settle(settle, held: 0, isOwned: true).RemovesHint) round.Batch.Delete(HintRow.Of(settle.Target, settle.Key.Span));
        return true;
    }

    /// <summary>Adds the removal of a hint to a commit, and that of the local copy if nothing else needs it.</summary>
    /// <param name="round">The commit.</param>
    /// <param name="row">The key's row, already loaded.</param>
    /// <param name="settle">The record that the target has acknowledged.</param>
    /// <param name="merge">Knows the current dot epochs.</param>
    /// <returns>False if nothing was changed, because the copy's dot epoch must be closed first.</returns>
    public bool TryRemove(CommitRound round, RoundRow row, RemoveHintRequest settle, RecordMerge merge)
    {
        var (token, record) = (row.Id.Token, row.Record);
        var (hash, keepsCopy) = (record?.Hash(settle.Key.Span) ?? 0, isOwned(token));
        if (!keepsCopy && record is not null && merge.HasOpenEpoch(token, record))
        {
            if (index.MayRemoveCopy(settle, hash)) return false;
            // Another thread may change the index before the next call.
            keepsCopy = true;
        }

        var outcome = index.Settle(settle, hash, keepsCopy);
        if (outcome.RemovesHint) round.Batch.Delete(HintRow.Of(settle.Target, settle.Key.Span));
        if (outcome.RemovesCopy) round.Remove(row);
        return true;
    }
}
