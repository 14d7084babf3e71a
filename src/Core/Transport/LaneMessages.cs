using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>How far one of the sender's stores is synced.</summary>
/// <param name="Store">The store's random id, drawn when the store was created.</param>
/// <param name="Synced">The highest sequence number that is synced to disk; one that is only written does not count.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record StoreProgress(ulong Store, ulong Synced);

/// <summary>
/// Opens a lane; sent again on an open lane to report <see cref="Stores"/>. Answered by <see cref="LaneWelcome"/> or <see cref="LaneRefused"/>.
/// </summary>
/// <param name="ClusterId">The sender's cluster; <see cref="Guid.Empty"/> from a client.</param>
/// <param name="Replica">The sender's replica id; the default from a client.</param>
/// <param name="Name">The sender's name, for logs.</param>
/// <param name="Session">A random number for each attempt; frames of another session are ignored.</param>
/// <param name="RingEpoch">The epoch of the sender's ring; 0 for none.</param>
/// <param name="Starts">How many times the sender's data directory has been opened.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record LaneHello(Guid ClusterId, ReplicaId Replica, string Name, ulong Session, long RingEpoch, ulong Starts) : IProtocolMessage
{
    /// <summary>The version of the lane protocol that this code speaks.</summary>
    public const uint ProtocolVersion = 1;

    /// <summary>The version that the sender speaks.</summary>
    public uint Version { get; init; } = ProtocolVersion;

    /// <summary>The sender's physical clock, milliseconds since 1970 (UTC); 0 from a client.</summary>
    public long PhysicalMilliseconds { get; init; }

    /// <summary>How far each of the sender's stores is synced, in order of the stores; empty from a client.</summary>
    public ImmutableArray<StoreProgress> Stores { get; init; } = [];

    /// <summary>
    /// The port on which the sender accepts connections for frames (<c>LaneConnection</c>); 0 from a client, and from a node that takes frames only
    /// as Akka messages.
    /// </summary>
    public int LanePort { get; init; }

    /// <summary>True if <see cref="LanePort"/> is a port.</summary>
    internal bool TakesConnections => LanePort is > 0 and <= ushort.MaxValue;

    /// <summary>
    /// A random number drawn when the sender's process started; tells two processes apart that run on copies of one data directory. 0 from a client.
    /// </summary>
    public ulong Process { get; init; }

    /// <summary>The features that the sender knows beyond the first release; empty from a client.</summary>
    public ImmutableArray<NodeFeature> Features { get; init; } = [];

    /// <summary>
    /// Identifies the user of a client, for nodes that authenticate users; empty for an anonymous client. No node does so yet, and a node refuses
    /// credentials that it cannot check.
    /// </summary>
    public string Credentials { get; init; } = "";
}

/// <summary>Why a node refuses the lane of a peer because of the peer's disk. The numbers are on the wire.</summary>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public enum LaneVerdict
{
    /// <summary>The disk is not the reason.</summary>
    None = 0,

    /// <summary>The disk is older than what this node has seen of it: it was restored from a backup, or has lost data.</summary>
    Outdated = 1,

    /// <summary>Another process has reported the same start of the same data directory, and is alive: the peer runs on a copy.</summary>
    Copied = 2,

    /// <summary>The ring has removed the peer's replica id, which is never readmitted.</summary>
    Removed = 3,

    /// <summary>Another process with the peer's replica id is alive. If that is the peer's previous process, it falls silent soon.</summary>
    Occupied = 4,

    /// <summary>Like <see cref="Outdated"/>, but this node does not reach a majority of the ring and therefore does not decide.</summary>
    Doubtful = 5,

    /// <summary>
    /// Another process has reported the same start of the same data directory, and is gone: the peer was restored from a backup that is older than that
    /// start. Decided once more than half of the peers say so.
    /// </summary>
    Repeated = 6,
}

/// <summary>Accepts a <see cref="LaneHello"/>: its sender may send frames.</summary>
/// <param name="Session">The session of the hello.</param>
/// <param name="Self">The hello of the node that answers.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record LaneWelcome(ulong Session, LaneHello Self) : IProtocolMessage
{
    /// <summary>True if the responding node was connected to the recipient's previous process until that process ended.</summary>
    public bool HasWitnessedRestart { get; init; }
}

/// <summary>Refuses a <see cref="LaneHello"/>, or a frame of an unknown session.</summary>
/// <param name="Session">The session of that hello or frame.</param>
/// <param name="Reason">The reason, and what to do about it.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record LaneRefused(ulong Session, string Reason) : IProtocolMessage
{
    /// <summary>What is wrong with the peer's disk, if that is the reason.</summary>
    public LaneVerdict Verdict { get; init; }
}

/// <summary>A message on a lane, or a piece of a large one.</summary>
/// <param name="Number">The request's number, given by its sender; the answer carries the same number.</param>
/// <param name="Kind">The kind of the body.</param>
/// <param name="Remaining">Time left until the sender stops waiting for the answer; zero for no limit.</param>
/// <param name="Body">The encoded message or piece.</param>
/// <param name="TotalBytes">Length of the whole body, if this is a piece; else 0.</param>
/// <param name="Offset">Where in the whole body this piece begins.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public readonly record struct LaneItem(
    ulong Number, MessageKind Kind, TimeSpan Remaining, ReadOnlyMemory<byte> Body, int TotalBytes = 0, int Offset = 0);

/// <summary>Messages for one peer, packed together.</summary>
/// <param name="Session">The session that was welcomed.</param>
/// <param name="Sequence">Counts the frames of a session, from 1.</param>
/// <param name="Items">The messages; empty in a heartbeat.</param>
/// <param name="RingEpoch">The epoch of the ring by which the sender made the messages.</param>
/// <param name="Clock">The sender's hybrid clock.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record LaneFrame(
    ulong Session, ulong Sequence, ImmutableArray<LaneItem> Items, long RingEpoch, HybridTimestamp Clock) : IProtocolMessage
{
    /// <summary>
    /// The sender's physical clock, milliseconds since 1970 (UTC); 0 from a client. It shows which node's clock is off; the hybrid clock cannot,
    /// because it follows the fastest clock in the cluster.
    /// </summary>
    public long PhysicalMilliseconds { get; init; }

    /// <summary>
    /// True if the sender needs a <see cref="LaneAck"/>: to free window space, or as proof that the peer is alive. Most frames need none; otherwise
    /// half of all packets would be acknowledgements.
    /// </summary>
    public bool NeedsAck { get; init; } = true;
}

/// <summary>Frees space in the sender's window; answers a frame that asks for it.</summary>
/// <param name="Session">The session of the frames.</param>
/// <param name="Through">All frames up to this sequence number have arrived, or were lost for good.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record LaneAck(ulong Session, ulong Through) : IProtocolMessage;
