namespace AkkaKv.Protocol;

// The Paxos messages for every ring after the first, which add an epoch to those in ControlMessages, and partition move reports.

/// <summary>
/// Paxos phase 1 for the ring of an epoch. The response is <see cref="EpochPromise"/>, <see cref="EpochReject"/>, or
/// <see cref="RingDecided"/>.
/// </summary>
/// <param name="Epoch">The epoch of the ring to decide. The receiver must have the previous ring.</param>
/// <param name="Prepare">The proposer's ballot.</param>
internal sealed record EpochPrepare(long Epoch, RingPrepare Prepare) : IControlMessage;

/// <summary>A promise for an epoch.</summary>
/// <param name="Epoch">The epoch.</param>
/// <param name="Promise">The promise.</param>
internal sealed record EpochPromise(long Epoch, RingPromise Promise) : IControlMessage;

/// <summary>
/// Paxos phase 2 for the ring of an epoch. The response is <see cref="EpochAccepted"/>, <see cref="EpochReject"/>, or
/// <see cref="RingDecided"/>.
/// </summary>
/// <param name="Epoch">The epoch.</param>
/// <param name="Accept">The ring.</param>
internal sealed record EpochAccept(long Epoch, RingAccept Accept) : IControlMessage;

/// <summary>An acceptance for an epoch.</summary>
/// <param name="Epoch">The epoch.</param>
/// <param name="Accepted">The acceptance.</param>
internal sealed record EpochAccepted(long Epoch, RingAccepted Accepted) : IControlMessage;

/// <summary>A rejection for an epoch.</summary>
/// <param name="Epoch">The epoch.</param>
/// <param name="Reject">The rejection.</param>
internal sealed record EpochReject(long Epoch, RingReject Reject) : IControlMessage;

/// <summary>Requests a member's progress on the current partition moves. The response is <see cref="MoveReport"/>.</summary>
/// <param name="Epoch">The epoch of the sender's ring.</param>
internal sealed record MoveReportQuery(long Epoch) : IControlMessage;

/// <summary>A member's progress on the current partition moves.</summary>
/// <param name="Replica">The member.</param>
/// <param name="PersistedEpoch">The epoch of the newest ring that the member has on disk and uses for all requests.</param>
/// <param name="Pulled">
/// The pending partitions that the member has fully received. Each entry is the partition number (4 bytes) followed by the epoch in which
/// the move began (8 bytes), little-endian.
/// </param>
/// <param name="HoldsOnlyItsOwn">True if the member has handed off all rows of partitions that it does not own.</param>
/// <param name="PulledBytes">Bytes received for the current moves.</param>
/// <param name="Detail">A description of the member's current activity.</param>
internal sealed record MoveReport(
    ulong Replica, long PersistedEpoch, byte[] Pulled, bool HoldsOnlyItsOwn, long PulledBytes, string Detail) : IControlMessage;

/// <summary>A request to join the ring. There is no direct response: the sender repeats the request until a ring includes it.</summary>
/// <param name="Card">The sender.</param>
internal sealed record JoinRequest(MemberCard Card) : IControlMessage;
