namespace AkkaKv.Protocol;

/// <summary>
/// Identifies the advisory lock that a conditional write of an ordinary key takes at the owners that it reads. The default stands for none.
/// </summary>
/// <param name="Coordinator">The write's coordinator.</param>
/// <param name="BeganAt">When the write began there. No two writes of a coordinator have the same timestamp.</param>
internal readonly record struct ConditionLock(ReplicaId Coordinator, HybridTimestamp BeganAt)
{
    /// <summary>How long an owner keeps a lock that is not released, because its coordinator has failed.</summary>
    public const long LifetimeMilliseconds = 1_000;

    public bool IsOlderThan(ConditionLock other) => BeganAt == other.BeganAt ? Coordinator < other.Coordinator : BeganAt < other.BeganAt;
}

/// <summary>Releases the lock of a write that stores nothing. The response is <see cref="ReplicaStored"/>.</summary>
internal sealed record ConditionUnlock(ReadOnlyMemory<byte> Key, ConditionLock Lock) : ReplicaRequest
{
    internal override Token? RowToken => Token.Of(Key.Span);
}
