namespace AkkaKv.Protocol;

/// <summary>
/// Marks the cluster management messages that nodes exchange. These form a closed set of small, infrequent messages, serialized by
/// <see cref="ControlSerializer"/>.
/// </summary>
internal interface IControlMessage;

/// <summary>A node's identity, address and placement.</summary>
/// <param name="Name">Its configured name.</param>
/// <param name="Replica">Its replica ID.</param>
/// <param name="Host">The host at which other nodes reach it.</param>
/// <param name="Port">The port at which other nodes reach it.</param>
/// <param name="DataCenter">The name of its data center.</param>
/// <param name="Rack">The name of its rack.</param>
/// <param name="Weight">Its share of the partitions, relative to the weights of the other members.</param>
internal sealed record MemberCard(string Name, ulong Replica, string Host, int Port, string DataCenter, string Rack, int Weight);

/// <summary>Requests a node's ring and identifies the sender. The response is <see cref="RingAnswer"/>.</summary>
/// <param name="Card">The sender.</param>
internal sealed record RingQuery(MemberCard Card) : IControlMessage;

/// <summary>A node's ring.</summary>
/// <param name="Card">The sender.</param>
/// <param name="Ring">Its decided ring, encoded; empty if it has none.</param>
/// <param name="ConnectedMembers">Always 0. It is part of the wire format.</param>
internal sealed record RingAnswer(MemberCard Card, byte[] Ring, int ConnectedMembers) : IControlMessage;

/// <summary>Paxos phase 1 for the first ring. The response is <see cref="RingPromise"/> or <see cref="RingReject"/>.</summary>
/// <param name="Ballot">The proposer's ballot.</param>
internal sealed record RingPrepare(Ballot Ballot) : IControlMessage;

/// <summary>The sender promises to reject all lower ballots. The promise is durable before it is sent.</summary>
/// <param name="Ballot">The ballot that is promised.</param>
/// <param name="Replica">The sender's replica ID.</param>
/// <param name="Accepted">The highest ballot in which the sender has accepted a ring; round 0 for none.</param>
/// <param name="AcceptedRing">That ring, encoded; empty for none.</param>
internal sealed record RingPromise(Ballot Ballot, ulong Replica, Ballot Accepted, byte[] AcceptedRing) : IControlMessage;

/// <summary>Paxos phase 2 for the first ring. The response is <see cref="RingAccepted"/> or <see cref="RingReject"/>.</summary>
/// <param name="Ballot">The proposer's ballot.</param>
/// <param name="Ring">The ring, encoded.</param>
internal sealed record RingAccept(Ballot Ballot, byte[] Ring) : IControlMessage;

/// <summary>The sender has accepted the ring of that ballot. The acceptance is durable before it is sent.</summary>
/// <param name="Ballot">The ballot.</param>
/// <param name="Replica">The sender's replica ID.</param>
internal sealed record RingAccepted(Ballot Ballot, ulong Replica) : IControlMessage;

/// <summary>The sender has promised a higher ballot.</summary>
/// <param name="Ballot">The rejected ballot.</param>
/// <param name="Replica">The sender's replica ID.</param>
/// <param name="Promised">The ballot that the sender has promised; the proposer must choose a higher one.</param>
internal sealed record RingReject(Ballot Ballot, ulong Replica, Ballot Promised) : IControlMessage;

/// <summary>The ring is decided, and the receiver may use it.</summary>
/// <param name="Ring">The ring, encoded.</param>
internal sealed record RingDecided(byte[] Ring) : IControlMessage;
