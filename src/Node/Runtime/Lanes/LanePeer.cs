using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The member at the other end of a lane, and what its latest messages said about it. Only that lane updates it.
/// </summary>
internal sealed class LanePeer(RingMember member)
{
    private const string NamePrefix = "lane-";

    /// <summary>The peer's entry in the latest ring that contained it.</summary>
    public RingMember Member { get; set; } = member;

    public ReplicaId ReplicaId { get; } = member.ReplicaId;

    public string Name => Member.Name;

    /// <summary>How many times a node has been started on the peer's data directory.</summary>
    public ulong Starts { get; set; }

    /// <summary>The ID of the peer's process; 0 before the first handshake.</summary>
    public ulong Process { get; set; }

    /// <summary>When the peer sent its latest message, by the peer's wall clock, in milliseconds.</summary>
    public long SentAt { get; set; }

    /// <summary>When the peer's latest message arrived, in monotonic milliseconds.</summary>
    public long ReceivedAt { get; set; }

    /// <summary>What this node is waiting for from the peer.</summary>
    public LaneActivity Activity { get; } = new();

    /// <summary>The actor name of the lane that leads to a replica.</summary>
    public static string LaneNameOf(ReplicaId replica) => $"{NamePrefix}{replica}";

    public static bool IsLane(IActorRef actor) => actor.Path.Name.StartsWith(NamePrefix, StringComparison.Ordinal);

    public bool IsRemovedFrom(Ring? ring) => ring is not null && ring.MemberOf(ReplicaId) is null;
}
