using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Asks a store to purge a record. The response, <see cref="PurgeApplied"/>, is sent once the removal is durable. Never leaves the process.
/// </summary>
/// <param name="RowKey">The record's row key.</param>
/// <param name="Hash">The hash that all replicas reported for the record. The record is kept if it has changed since.</param>
internal sealed record RemoveRequest(ReadOnlyMemory<byte> RowKey, ulong Hash) : ReplicaRequest
{
    /// <summary>Identifies the purge. The record is kept if a later purge has started.</summary>
    public required ulong PurgeNumber { get; init; }

    /// <summary>
    /// Versions that expired at or before this Unix time in milliseconds count as deleted. Null if this node's clock is not trusted.
    /// </summary>
    public required long? ExpiredBy { get; init; }

    /// <summary>
    /// The ring version that the purge runs under. A strong key's record is kept if its replica set is changing or has changed since.
    /// </summary>
    public required long RingEpoch { get; init; }

    /// <inheritdoc/>
    internal override Token? RowToken => Node.RowKey.TokenOf(RowKey.Span);
}

/// <summary>
/// Asks a store to prune a record's version vector. The response, <see cref="PurgeApplied"/>, is sent once the change is durable. Never
/// leaves the process.
/// </summary>
/// <param name="RowKey">The record's row key.</param>
/// <param name="Hash">
/// The hash that all replicas reported for the record. If the record has changed since, it keeps the entries that deduplicate retries.
/// </param>
/// <param name="Actors">
/// The entries to remove from the vector. They are removed even if the record has changed, because they can never issue another dot.
/// </param>
internal sealed record PruneRequest(ReadOnlyMemory<byte> RowKey, ulong Hash, ImmutableArray<VersionActor> Actors) : ReplicaRequest
{
    /// <summary>Identifies the purge. The record is left unchanged if a later purge has started.</summary>
    public required ulong PurgeNumber { get; init; }

    /// <summary>The writes whose retry marks may be removed, because none of their attempts can still arrive.</summary>
    public required VersionVector Expired { get; init; }

    /// <inheritdoc/>
    internal override Token? RowToken => Node.RowKey.TokenOf(RowKey.Span);
}

/// <summary>
/// Asks a store whether a record may leave this node, and to persist its stray mark. The response is <see cref="ReplicaStored"/>, or
/// <see cref="RefusalReason.StalePurge"/> if a purge has begun since the record was read. Never leaves the process.
/// </summary>
/// <param name="Token">The record's token.</param>
/// <param name="Mark">The recipient, and the purge number under which the record was read.</param>
internal sealed record MarkHolderRequest(Token Token, StrayMark Mark) : ReplicaRequest
{
    /// <inheritdoc/>
    internal override Token? RowToken => Token;
}

/// <summary>Whether the record was removed or pruned.</summary>
internal sealed record PurgeApplied(bool IsChanged) : ReplicaReply;

/// <summary>
/// A no-op write. The store responds with <see cref="ReplicaStored"/> once every earlier write is durable and therefore visible to scans.
/// Never leaves the process.
/// </summary>
internal sealed record StoreBarrier : ReplicaRequest
{
    /// <summary>
    /// A placeholder row key for requests that touch no record, because the write queue needs one. It is a token with an empty key, so it
    /// cannot collide with a record.
    /// </summary>
    public static byte[] RowKey { get; } = Node.RowKey.First(default);
}
