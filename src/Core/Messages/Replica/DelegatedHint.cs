namespace AkkaKv.Protocol;

/// <summary>Asks an owner of a partition to store a range hint in place of the sender, which is leaving or restoring.</summary>
/// <param name="Target">The member that may lack records of the range.</param>
/// <param name="FirstToken">The partition's first token.</param>
/// <param name="LastToken">Its last token, inclusive.</param>
/// <param name="OldestAt">The time of the oldest write that the target may lack, as Unix time in milliseconds.</param>
internal sealed record DelegatedHint(ReplicaId Target, ulong FirstToken, ulong LastToken, long OldestAt) : ReplicaRequest;
