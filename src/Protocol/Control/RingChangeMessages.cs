namespace AkkaKv.Protocol;

// Messages that decide later rings: those of ControlMessages, with the epoch of the ring that is being decided. Also the members' reports on moves of
// partitions.

/// <summary>
/// Paxos phase 1 for the ring of an epoch. Answered by <see cref="EpochPromise"/>, <see cref="EpochReject"/>, or <see cref="RingDecided"/>.
/// </summary>
/// <param name="Epoch">The epoch of the ring to decide; the receiver must have the ring before it.</param>
/// <param name="Prepare">The proposer's ballot.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record EpochPrepare(long Epoch, RingPrepare Prepare) : IControlMessage;

/// <summary>A promise for an epoch.</summary>
/// <param name="Epoch">The epoch.</param>
/// <param name="Promise">The promise.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record EpochPromise(long Epoch, RingPromise Promise) : IControlMessage;

/// <summary>
/// Paxos phase 2 for the ring of an epoch. Answered by <see cref="EpochAccepted"/>, <see cref="EpochReject"/>, or <see cref="RingDecided"/>.
/// </summary>
/// <param name="Epoch">The epoch.</param>
/// <param name="Accept">The ring.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record EpochAccept(long Epoch, RingAccept Accept) : IControlMessage;

/// <summary>An acceptance for an epoch.</summary>
/// <param name="Epoch">The epoch.</param>
/// <param name="Accepted">The acceptance.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record EpochAccepted(long Epoch, RingAccepted Accepted) : IControlMessage;

/// <summary>A refusal for an epoch.</summary>
/// <param name="Epoch">The epoch.</param>
/// <param name="Reject">The refusal.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record EpochReject(long Epoch, RingReject Reject) : IControlMessage;

/// <summary>Asks a member for its progress with the moves under way. Answered by <see cref="MoveReport"/>.</summary>
/// <param name="Epoch">The epoch of the sender's ring.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record MoveReportQuery(long Epoch) : IControlMessage;

/// <summary>A member's progress with the moves under way.</summary>
/// <param name="Replica">The member.</param>
/// <param name="PersistedEpoch">The epoch of the newest ring that the member has on disk. It answers all requests by this ring.</param>
/// <param name="Pulled">
/// The partitions of pending moves that the member has pulled completely: for each, its number (4 bytes) and the epoch in which the move began (8
/// bytes), little-endian.
/// </param>
/// <param name="HoldsOnlyItsOwn">True if the member has no stray copies left: it has handed over all rows of partitions that it does not own.</param>
/// <param name="PulledBytes">Bytes pulled for the moves under way.</param>
/// <param name="Detail">What the member is doing, as text.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record MoveReport(
    ulong Replica, long PersistedEpoch, byte[] Pulled, bool HoldsOnlyItsOwn, long PulledBytes, string Detail) : IControlMessage;

/// <summary>A node that is in no ring asks a member to join. It repeats the request until a ring includes it; there is no other answer.</summary>
/// <param name="Card">The sender.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record JoinRequest(MemberCard Card) : IControlMessage;
