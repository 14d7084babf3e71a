namespace AkkaKv.Protocol;

// The messages that replace whole rings with hashes and deltas.

/// <summary>Identifies a decided ring.</summary>
/// <param name="ClusterId">Its cluster, as 16 bytes.</param>
/// <param name="Epoch">Its epoch.</param>
/// <param name="Hash">The SHA-256 of its encoding.</param>
internal sealed record RingVersion(byte[] ClusterId, long Epoch, byte[] Hash);

/// <summary>Replaces <see cref="RingAnswer"/>. A receiver that lacks the ring sends <see cref="RingFetch"/>.</summary>
/// <param name="Card">The sender.</param>
/// <param name="Version">Its ring.</param>
/// <param name="Delta">In response to a <see cref="RingFetch"/>, the changes since the receiver's ring; otherwise empty.</param>
internal sealed record RingNotice(MemberCard Card, RingVersion Version, byte[] Delta) : IControlMessage;

/// <summary>Requests a node's ring. The response is a <see cref="RingNotice"/> with a delta, or a <see cref="RingAnswer"/>.</summary>
/// <param name="KnownHash">The hash of the sender's ring; empty if it has none.</param>
internal sealed record RingFetch(byte[] KnownHash) : IControlMessage;

/// <summary>Replaces <see cref="RingDecided"/>. A receiver that has not accepted the ring sends <see cref="RingFetch"/>.</summary>
/// <param name="Version">The decided ring.</param>
internal sealed record RingDecidedHash(RingVersion Version) : IControlMessage;

/// <summary>Replaces <see cref="EpochAccept"/>.</summary>
/// <param name="Epoch">The epoch.</param>
/// <param name="Ballot">The proposer's ballot.</param>
/// <param name="Delta">The changes since the ring of the previous epoch.</param>
internal sealed record EpochAcceptDelta(long Epoch, Ballot Ballot, byte[] Delta) : IControlMessage;

/// <summary>Replaces an <see cref="EpochPromise"/> that contains a ring.</summary>
/// <param name="Epoch">The epoch.</param>
/// <param name="Promise">The promise. Its accepted ring holds the changes since the ring of the previous epoch.</param>
internal sealed record EpochPromiseDelta(long Epoch, RingPromise Promise) : IControlMessage;

/// <summary>The delta in a proposal or a promise did not produce its hash. The receiver repeats the message with the whole ring.</summary>
/// <param name="Epoch">The epoch of that message.</param>
/// <param name="Ballot">Its ballot.</param>
internal sealed record DeltaRejected(long Epoch, Ballot Ballot) : IControlMessage;
