using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// How a <see cref="WatchHub"/> reaches the rest of the cluster. No method blocks, throws or calls the hub. Responses arrive through
/// <see cref="WatchHub.OnResponse"/>, or not at all. Deadlines are in monotonic milliseconds.
/// </summary>
internal interface IWatchPort
{
    /// <summary>Sends a request to the change log of a member, which may be this node.</summary>
    void Send(ReplicaId member, ulong number, ChangeRequest request, long deadline);

    /// <summary>Sends an <see cref="AgreedRead"/> or <see cref="ListCandidates"/> to this node's coordinator.</summary>
    void Coordinate(ulong number, IProtocolMessage request, long deadline);

    /// <summary>Sends a read to this node's router.</summary>
    void Route(ulong number, Get request);
}

/// <summary>The settings and node state that watches depend on.</summary>
/// <param name="Self">The local replica.</param>
/// <param name="Settings">The limits.</param>
/// <param name="Time">The monotonic clock for timers, and the wall clock for expiry.</param>
/// <param name="Random">The source of session IDs.</param>
/// <param name="IsReachable">Whether requests can currently be sent to a peer.</param>
internal sealed record WatchEnvironment(
    ReplicaId Self, WatchSettings Settings, TimeProvider Time, Random Random, Func<ReplicaId, bool> IsReachable)
{
    /// <summary>Whether the first node, a peer, has recently reported that it can reach the second.</summary>
    public Func<ReplicaId, ReplicaId, bool> IsReachableFrom { get; init; } = (_, _) => false;

    /// <summary>Whether the wall clock agrees with those of the peers.</summary>
    public Func<bool> IsClockCorrect { get; init; } = () => true;

    /// <summary>Why the node cannot serve watches; null if it can.</summary>
    public Func<NotReady?> CheckReadiness { get; init; } = () => null;

    /// <summary>The timeout of each request that a watch makes.</summary>
    public long TimeoutMilliseconds { get; init; } = 2_000;

    /// <summary>How long after its expiry a key may be purged, and so disappear from the key indexes.</summary>
    public long ExpiryDelayMilliseconds { get; init; } = ClockMonitor.DropAfterMilliseconds;

    /// <summary>The maximum number of keys in a page. It leaves room for <see cref="WatchCaughtUp"/> in the last batch.</summary>
    public int PageKeys { get; init; } = TopicEvents.BatchEvents - 1;

    public NodeMeters Meters { get; init; } = NodeMeters.Unobserved;

    /// <summary>Monotonic milliseconds.</summary>
    public long Now => Monotonic.Milliseconds(Time);

    /// <summary>The wall clock, in Unix milliseconds.</summary>
    public long WallTime => Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>True if a member's change log can be contacted now.</summary>
    public bool CanReach(ReplicaId member) => member == Self || IsReachable(member);
}
