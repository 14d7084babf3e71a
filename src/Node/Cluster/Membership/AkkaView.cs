using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A member of the Akka cluster.</summary>
/// <param name="Address">The address of its actor system.</param>
/// <param name="Uid">The actor system's UID, which distinguishes it from earlier systems at the same address.</param>
/// <param name="Status">The status that Akka has agreed on.</param>
/// <param name="IsUnreachable">True if any observer cannot reach it. Akka does not report which observer.</param>
/// <param name="Replica">The ring member at this address; null if there is none.</param>
internal sealed record AkkaMember(Address Address, int Uid, MemberStatus Status, bool IsUnreachable, ReplicaId? Replica);

/// <summary>An immutable snapshot of this node's Akka cluster and the ring members in it.</summary>
/// <remarks>
/// Two Akka clusters can exist after a long network partition, or if the first seed node was started alone. They never merge on their own,
/// so the one with fewer ring members must join the other. Data is not affected.
/// </remarks>
internal sealed class AkkaView
{
    private readonly HashSet<(ReplicaId, int)> _systems;

    /// <summary>Creates a snapshot.</summary>
    /// <param name="self">This node's replica ID.</param>
    /// <param name="selfAddress">The address of this node's actor system.</param>
    /// <param name="selfUid">The UID of this node's actor system.</param>
    /// <param name="members">All members. They include this node once it has joined.</param>
    public AkkaView(ReplicaId self, Address selfAddress, int selfUid, IEnumerable<AkkaMember> members)
    {
        (SelfAddress, SelfUid) = (selfAddress, selfUid);
        Members = [.. members];
        IsMember = Members.Any(member => member.Address == selfAddress && member.Uid == selfUid && IsLive(member.Status));
        Connected = IsMember
            ? [.. Members.Where(member => IsLive(member.Status) && !member.IsUnreachable)
                .Select(member => member.Replica).OfType<ReplicaId>().Append(self).Distinct()]
            : [];
        Lowest = Connected.IsEmpty ? default : Connected.Min();
        _systems = [.. Members.Where(member => IsLive(member.Status)).Select(member => (member.Replica ?? default, member.Uid))];
    }

    /// <summary>The address of this node's actor system.</summary>
    public Address SelfAddress { get; }

    /// <summary>The UID of this node's actor system.</summary>
    public int SelfUid { get; }

    /// <summary>All members. They include this node once it has joined.</summary>
    public ImmutableArray<AkkaMember> Members { get; }

    /// <summary>True if this node has joined the cluster and is up.</summary>
    public bool IsMember { get; }

    /// <summary>The ring members that are up and reachable in this cluster, including this node. Empty if this node is not up.</summary>
    public ImmutableArray<ReplicaId> Connected { get; }

    /// <summary>The lowest replica ID in <see cref="Connected"/>; the default if that is empty.</summary>
    public ReplicaId Lowest { get; }

    /// <summary>True if a member's actor system is in this cluster.</summary>
    public bool Holds(ReplicaId replica, int uid) => _systems.Contains((replica, uid));

    private static bool IsLive(MemberStatus status) => status is MemberStatus.Up or MemberStatus.WeaklyUp or MemberStatus.Leaving;
}
