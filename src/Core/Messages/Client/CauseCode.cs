namespace AkkaKv.Protocol;

/// <summary>A cause of a failure that its receiver acts on. The numbers are part of the wire format.</summary>
internal enum CauseCode
{
    None = 0,

    /// <summary><see cref="NotEnoughReplicas"/>: an owner of a strong key is reachable, but does not accept writes.</summary>
    ReadOnlyReplica = 1,

    /// <summary><see cref="NotEnoughReplicas"/>: a transaction would succeed with a write ID of another writer.</summary>
    UnavailableReceipt = 2,

    /// <summary><see cref="RequestTimeout"/>: the cluster no longer knows the result of the write ID.</summary>
    ExpiredWriteId = 3,

    /// <summary><see cref="RequestTimeout"/>: a restore may have replaced the writes of a committed transaction.</summary>
    RestoredKeys = 4,

    /// <summary><see cref="BadRequest"/>: the stamp of the write ID is too far in the future.</summary>
    StampAhead = 5,

    /// <summary><see cref="RequestTimeout"/>: a retry was not applied, because it could have undone a later write.</summary>
    LaterWrite = 6,

    /// <summary><see cref="RequestTimeout"/>: a conditional write was stored, but so was a write that its check had not seen.</summary>
    ConcurrentWrite = 7,
}
