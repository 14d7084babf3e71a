using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>How far one of the sender's stores is synced.</summary>
/// <param name="Store">The random ID generated when the store was created.</param>
/// <param name="Synced">The highest sequence number that has been fsynced, not merely written.</param>
internal sealed record StoreProgress(ulong Store, ulong Synced);

/// <summary>
/// Opens a lane; sent again on an open lane to report <see cref="Stores"/>. The response is <see cref="LaneWelcome"/> or
/// <see cref="LaneRefused"/>.
/// </summary>
/// <param name="ClusterId">The sender's cluster; <see cref="Guid.Empty"/> from a client.</param>
/// <param name="Replica">The sender's replica ID; the default from a client.</param>
/// <param name="Name">The sender's name, for logs.</param>
/// <param name="Session">A random number for each attempt; frames of another session are ignored.</param>
/// <param name="RingEpoch">The epoch of the sender's ring; 0 for none.</param>
/// <param name="Starts">How many times the sender's data directory has been opened.</param>
internal sealed record LaneHello(Guid ClusterId, ReplicaId Replica, string Name, ulong Session, long RingEpoch, ulong Starts)
    : IProtocolMessage
{
    /// <summary>The lane protocol version that this release implements.</summary>
    public const uint ProtocolVersion = 1;

    /// <summary>The sender's protocol version.</summary>
    public uint Version { get; init; } = ProtocolVersion;

    /// <summary>The sender's physical clock, milliseconds since 1970 (UTC); 0 from a client.</summary>
    public long PhysicalMilliseconds { get; init; }

    /// <summary>How far each of the sender's stores is synced, in order of the stores; empty from a client.</summary>
    public ImmutableArray<StoreProgress> Stores { get; init; } = [];

    /// <summary>
    /// The sender's port for lane connections (<c>LaneConnection</c>); 0 from a client, or from a node that accepts frames only as Akka
    /// messages.
    /// </summary>
    public int LanePort { get; init; }

    /// <summary>True if <see cref="LanePort"/> is a valid port.</summary>
    internal bool HasLanePort => LanePort is > 0 and <= ushort.MaxValue;

    /// <summary>
    /// A random number generated at process start, which distinguishes processes running on copies of one data directory; 0 from a client.
    /// </summary>
    public ulong Process { get; init; }

    /// <summary>The version of the sender's release, and the features of its settings and progress.</summary>
    public ImmutableArray<NodeFeature> Features { get; init; } = [];

    /// <summary>
    /// A client's <c>USER:PASSWORD</c>; empty for an anonymous client or a node. A client may send it in its first hello, or in a second
    /// hello on the open lane.
    /// </summary>
    public string Credentials { get; init; } = "";

    /// <summary>True if the connection carries row streams instead of lane frames.</summary>
    internal bool OpensStream { get; init; }

    /// <summary>The number of the sender's event loops; 0 from a client, or from a release with one lane per peer.</summary>
    internal int Loops { get; init; }

    /// <summary>In the hello of a connection, the index of the event loop whose frames it carries.</summary>
    internal int Loop { get; init; }

    /// <summary>The sender's monotonic clock in milliseconds; 0 from a client.</summary>
    internal long SentAt { get; init; }

    /// <summary>Describes the sender. Omits the credentials and the session number, which are secrets.</summary>
    public override string ToString() => FormattableString.Invariant(
        $"{nameof(LaneHello)} {{ ClusterId = {ClusterId}, Replica = {Replica}, Name = {Name}, RingEpoch = {RingEpoch} }}");
}

/// <summary>Why a node rejects a peer's data directory when a lane opens. The numeric values are part of the wire format.</summary>
internal enum LaneVerdict
{
    /// <summary>The disk is not the reason.</summary>
    None = 0,

    /// <summary>The disk is behind the state that this node last saw: it was restored from a backup or has lost data.</summary>
    Outdated = 1,

    /// <summary>Another live process has reported the same start count for this data directory, so the peer runs on a copy.</summary>
    Copied = 2,

    /// <summary>The ring has removed the peer's replica ID, which is never readmitted.</summary>
    Removed = 3,

    /// <summary>
    /// Another process with the peer's replica ID appears alive. If it is the peer's previous process, it soon times out.
    /// </summary>
    Occupied = 4,

    /// <summary>Like <see cref="Outdated"/>, but inconclusive because this node cannot reach a majority of the ring.</summary>
    Doubtful = 5,

    /// <summary>
    /// A process that has since ended reported the same start count for this data directory, so the peer was restored from a backup taken
    /// before that start. This verdict is final once a majority of the peers return it.
    /// </summary>
    Repeated = 6,
}

/// <summary>Accepts a <see cref="LaneHello"/>: its sender may send frames.</summary>
/// <param name="Session">The session of the hello.</param>
/// <param name="Self">The responding node's own hello.</param>
internal sealed record LaneWelcome(ulong Session, LaneHello Self) : IProtocolMessage
{
    /// <summary>True if the responding node was connected to the recipient's previous process until that process ended.</summary>
    public bool HasWitnessedRestart { get; init; }

    /// <summary>The responding node's data center, if the recipient is a client and the ring has several; otherwise empty.</summary>
    internal string DataCenter { get; init; } = "";

    /// <summary>True if the recipient is a client and the responding node belongs to a development cluster.</summary>
    internal bool IsDevelopment { get; init; }

    /// <summary>The hello's <see cref="LaneHello.SentAt"/>.</summary>
    internal long Echo { get; init; }
}

/// <summary>Rejects a <see cref="LaneHello"/>, or a frame of an unknown session.</summary>
/// <param name="Session">The session of that hello or frame.</param>
/// <param name="Reason">The reason, and what to do about it.</param>
internal sealed record LaneRefused(ulong Session, string Reason) : IProtocolMessage
{
    /// <summary>What is wrong with the peer's disk, if that is the reason.</summary>
    public LaneVerdict Verdict { get; init; }
}

/// <summary>A message on a lane, or a chunk of a large one.</summary>
/// <param name="Number">The request number assigned by the sender. The response carries the same number.</param>
/// <param name="Kind">The kind of the body.</param>
/// <param name="Remaining">Time left until the sender stops waiting for the response; zero for no limit.</param>
/// <param name="Body">The encoded message or chunk.</param>
/// <param name="TotalBytes">Length of the whole body, if this is a chunk; otherwise 0.</param>
/// <param name="Offset">Where in the whole body this chunk begins.</param>
internal readonly record struct LaneItem(
    ulong Number, MessageKind Kind, TimeSpan Remaining, ReadOnlyMemory<byte> Body, int TotalBytes = 0, int Offset = 0);

/// <summary>Messages for one peer, packed together.</summary>
/// <param name="Session">The accepted session.</param>
/// <param name="Sequence">Counts the frames of a session, from 1.</param>
/// <param name="Items">The messages; empty in a heartbeat.</param>
/// <param name="RingEpoch">The epoch of the ring that the sender used to route the messages.</param>
/// <param name="Clock">The sender's hybrid clock.</param>
internal sealed record LaneFrame(
    ulong Session, ulong Sequence, ImmutableArray<LaneItem> Items, long RingEpoch, HybridTimestamp Clock) : IProtocolMessage
{
    /// <summary>The messages; empty in a heartbeat.</summary>
    public ImmutableArray<LaneItem> Items { get => Contents.ToImmutableArray(); init => Contents = new FrameItems(value); }

    /// <summary>The messages, in a form that can be enumerated without allocating.</summary>
    internal FrameItems Contents { get; init; } = new(Items);

    /// <summary>
    /// A node's physical clock in Unix milliseconds. It reveals delayed frames, and which node has clock skew. The hybrid clock cannot,
    /// because it follows the fastest clock in the cluster. A client sends its monotonic clock, or 0.
    /// </summary>
    public long PhysicalMilliseconds { get; init; }

    /// <summary>
    /// True if the sender needs a <see cref="LaneAck"/>: to free window space, or as proof that the peer is alive. Most frames need none;
    /// otherwise half of all packets would be acknowledgments.
    /// </summary>
    public bool NeedsAck { get; init; } = true;

    /// <summary>A frame that stays valid after its outbox has packed the next one (<see cref="LaneOutbox.BorrowNextFrame"/>).</summary>
    internal LaneFrame ToOwned() => Contents.IsBorrowed ? this with { Contents = Contents.ToOwned() } : this;
}

/// <summary>Acknowledges frames, which frees space in the sender's window. Sent only when a frame requests it.</summary>
/// <param name="Session">The session of the frames.</param>
/// <param name="Through">All frames up to this sequence number have arrived, or were permanently lost.</param>
internal sealed record LaneAck(ulong Session, ulong Through) : IProtocolMessage
{
    /// <summary>True if a client should use other nodes while it can, because this one is starting or stopping.</summary>
    internal bool PrefersOthers { get; init; }
}
