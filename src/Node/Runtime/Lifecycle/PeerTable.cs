using System.Collections.Concurrent;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The state of the lane to one other member, as this node sees it.</summary>
/// <param name="IsOpen">True while this node can send on the lane.</param>
/// <param name="Detail">Why the lane is not open, in words.</param>
/// <param name="IsOpenFromThere">True once a frame has arrived since the member opened its direction of the lane.</param>
internal sealed record PeerState(bool IsOpen, string Detail, bool IsOpenFromThere = false)
{
    /// <summary>The epoch of the ring that the member uses, as it last said on the lane; 0 while unknown.</summary>
    public long RingEpoch { get; init; }
}

/// <summary>What this node knows of the other nodes, and which replicas it can ask now. Any thread reads it; each property names its writer.</summary>
/// <param name="context">This node.</param>
/// <param name="disk">This node's disk. While that is not confirmed, this node's own replica cannot be asked either.</param>
/// <param name="memories">How far the stores of each peer were synced when it last said so, on disk.</param>
internal sealed class PeerTable(NodeContext context, NodeDisk disk, PeerMemories memories)
{
    private readonly ConcurrentDictionary<int, (ReplicaId Replica, long Milliseconds)[]> _slow = new();

    /// <summary>The state of the lane to each other member. Written by that lane.</summary>
    public ConcurrentDictionary<ReplicaId, PeerState> States { get; } = new();

    /// <summary>The messages that wait to be sent to each member. Written by the lane to that member.</summary>
    public ConcurrentDictionary<ReplicaId, LaneOutbox> Outboxes { get; } = new();

    /// <summary>The nodes that wait outside of the ring. Written by the ring keeper and by the actor that changes the ring.</summary>
    public WaitingNodes Waiting { get; } = new(context.Time);

    /// <summary>The present addresses of the members, which may be newer than those in the ring.</summary>
    public MemberAddresses Addresses { get; } = new(context.Self);

    /// <summary>The failure detector: which members are up, suspected or down.</summary>
    public Liveness Liveness { get; } = new(context.Self, disk.Directory.Starts, context.Settings.Liveness);

    /// <summary>The nodes to which the links are cut for a trial.</summary>
    public CutLinks CutLinks { get; } = new();

    /// <summary>How late the other members' signs of life arrive.</summary>
    public HeartbeatDelays Lateness { get; } = new();

    /// <summary>The features that the release of each member supports.</summary>
    public NodeFeatures Features { get; } = new(context.Self, memories);

    /// <summary>How far the stores of each peer were synced when it last said so, on disk.</summary>
    public PeerMemories Memories => memories;

    /// <summary>Tells for which keys this node may lack writes that other nodes took.</summary>
    public CatchUp CatchUp { get; } = new(disk.Directory.IsRestart);

    /// <summary>The replicas that at least one coordinator of this node finds slow, with the longest median time of a read.</summary>
    public IEnumerable<(ReplicaId Replica, long Milliseconds)> Slow => _slow.Values.SelectMany(slow => slow)
        .GroupBy(slow => slow.Replica).Select(slow => (slow.Key, slow.Max(one => one.Milliseconds)));

    /// <summary>The members, present or former, whose disks this node has rejected as outdated.</summary>
    public ConcurrentDictionary<ReplicaId, OutdatedDisk> OutdatedDisks { get; } = new();

    /// <summary>How many members of the ring are reachable now, this node included; 0 without a ring.</summary>
    public int ConnectedMembers => context.Ring?.Members.Count(member => IsReachable(member.ReplicaId)) ?? 0;

    /// <summary>
    /// True if requests can be sent to a replica now. A peer needs an open lane and must be neither suspected nor down. This node needs a
    /// confirmed disk and stores that take writes.
    /// </summary>
    public bool IsReachable(ReplicaId replica) => replica == context.Self
        ? disk.Identity.IsConfirmed && disk.AcceptsWrites
        : States.TryGetValue(replica, out var peer) && peer.IsOpen && Liveness.IsRoutable(replica);

    /// <summary>
    /// True if reads can be sent to a replica. Unlike <see cref="IsReachable"/> this holds for this node also when its stores take no
    /// writes: their rows can still be read.
    /// </summary>
    public bool IsReadable(ReplicaId replica) => replica == context.Self ? disk.Identity.IsConfirmed : IsReachable(replica);

    /// <summary>Replaces the replicas that one coordinator finds slow.</summary>
    /// <param name="sender">The coordinator's number (<see cref="SenderMark"/>).</param>
    /// <param name="slow">The replicas, each with its median time of a read.</param>
    public void NoteSlow(int sender, IEnumerable<(ReplicaId Replica, long Milliseconds)> slow) => _slow[sender] = [.. slow];

    /// <summary>Follows a change of the ring.</summary>
    /// <param name="before">The ring until now; null for none.</param>
    /// <param name="ring">The new one.</param>
    public void Use(Ring? before, Ring ring)
    {
        List<ReplicaId> members = [.. ring.Members.Select(member => member.ReplicaId)];
        Addresses.Take(before, ring);
        CatchUp.Use(members.Where(member => member != context.Self));
        Liveness.Use(ring.Document.ClusterId, members, Monotonic.Milliseconds(context.Time));
        Memories.Use(ring.Document.Generation);
        Features.Use(ring.Document);
    }

    /// <summary>Forgets what an ended actor system had heard.</summary>
    public void Restart()
    {
        CatchUp.Restart();
        Liveness.Restart();
    }
}
