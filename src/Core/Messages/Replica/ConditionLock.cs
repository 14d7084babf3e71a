namespace AkkaKv.Protocol;

/// <summary>Identifies the advisory lock that a conditional write of an ordinary key takes at the owners that it reads.</summary>
/// <remarks>It is a class, so that the messages of all other requests spend only a reference on it.</remarks>
/// <param name="Coordinator">The write's coordinator.</param>
/// <param name="BeganAt">When the write began there. No two writes of a coordinator have the same timestamp.</param>
internal sealed record ConditionLock(ReplicaId Coordinator, HybridTimestamp BeganAt)
{
    /// <summary>How long an owner keeps a lock that is not released, because its coordinator has failed.</summary>
    public const long LifetimeMilliseconds = 1_000;

    /// <summary>Decodes the two fields of a message, which are 0 if it has no lock.</summary>
    public static ConditionLock? FromWire(ulong coordinator, ulong beganAt) =>
        coordinator == 0 && beganAt == 0 ? null : new(new ReplicaId(coordinator), new HybridTimestamp(beganAt));

    public bool IsOlderThan(ConditionLock other) => BeganAt == other.BeganAt ? Coordinator < other.Coordinator : BeganAt < other.BeganAt;
}

/// <summary>Releases the lock of a write that stores nothing. The response is <see cref="ReplicaStored"/>.</summary>
internal sealed record ConditionUnlock(ReadOnlyMemory<byte> Key, ConditionLock Lock) : ReplicaRequest
{
    internal override Token? RowToken => Token.Of(Key.Span);
}
