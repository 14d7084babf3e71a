using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>Requests a node's current ring. The response is <see cref="ClientRing"/> or <see cref="NotReady"/>.</summary>
internal sealed record ClientRingQuery : IProtocolMessage
{
    /// <summary>The epoch of the client's ring; 0 for none.</summary>
    internal long KnownEpoch { get; init; }

    /// <summary>The owners to which the client has no lane. They may have restarted on another port.</summary>
    internal ImmutableArray<UnreachableOwner> Unreachable { get; init; } = [];

    /// <summary>The whole ring if it is newer than the client's; otherwise only the lane ports that the client lacks.</summary>
    internal ClientRing ResponseFrom(RingDocument ring, Func<ReplicaId, int> lanePortOf)
    {
        if (ring.Epoch > KnownEpoch) return ClientRing.Of(ring, lanePortOf);
        var moved = Unreachable.Where(owner => lanePortOf(owner.Replica) is var port && port != 0 && port != owner.LanePort)
            .Select(owner => owner.Replica).ToHashSet();
        var members = ring.Members.Where(member => moved.Contains(member.ReplicaId));
        return new ClientRing(ring.Epoch, [.. members.Select(member => ClientRing.MemberOf(ring, member, lanePortOf))], []);
    }
}

/// <summary>An owner to which a client has no lane.</summary>
/// <param name="Replica">The owner.</param>
/// <param name="LanePort">The lane port that the client knows; 0 for none.</param>
internal sealed record UnreachableOwner(ReplicaId Replica, int LanePort);

/// <summary>A node of a <see cref="ClientRing"/>.</summary>
/// <param name="Replica">The node's identity. Its host and port may change.</param>
/// <param name="Host">The host name or address for clients.</param>
/// <param name="Port">The node's Akka port.</param>
/// <param name="DataCenter">The name of the node's data center.</param>
internal sealed record ClientRingMember(ReplicaId Replica, string Host, int Port, string DataCenter)
{
    /// <summary>The port for lane connections; 0 if the responding node does not know it yet.</summary>
    public int LanePort { get; init; }
}

/// <summary>One of the equal-sized ranges of the token space.</summary>
/// <param name="Owners">Indexes into the list of members, in order of preference.</param>
internal sealed record ClientPartition(ImmutableArray<int> Owners);

/// <summary>
/// The part of the ring that a client needs to route requests directly to a key's owners. A stale ring is safe, because a node forwards
/// requests for keys that it does not own.
/// </summary>
/// <param name="Epoch">The ring epoch, from 1; a higher one is newer.</param>
/// <param name="Members">All members, including former ones, so that indexes match the ring document.</param>
/// <param name="Partitions">The Q partitions, where Q is a power of two. Partition i starts at token i * 2^64 / Q.</param>
internal sealed record ClientRing(long Epoch, ImmutableArray<ClientRingMember> Members, ImmutableArray<ClientPartition> Partitions)
    : ClientReply
{
    /// <summary>The default W; 0 from a release whose routers would forward an early hedge back to the stalled node.</summary>
    internal int WriteQuorum { get; init; }

    /// <summary>True if the client already has the ring, so that <see cref="Members"/> lists only those with new lane ports.</summary>
    internal bool HasOnlyLanePorts => Partitions.IsEmpty;

    /// <summary>The client's view of a ring, without lane ports.</summary>
    public static ClientRing Of(RingDocument ring) => Of(ring, _ => 0);

    /// <summary>The client's view of a ring, with lane ports.</summary>
    internal static ClientRing Of(RingDocument ring, Func<ReplicaId, int> lanePortOf) => new(
        ring.Epoch,
        [.. ring.Members.Select(member => MemberOf(ring, member, lanePortOf))],
        [.. ring.Partitions.Select(partition => new ClientPartition(partition.Readers))])
    {
        WriteQuorum = ring.WriteQuorum,
    };

    internal static ClientRingMember MemberOf(RingDocument ring, RingMember member, Func<ReplicaId, int> lanePortOf) =>
        new(member.ReplicaId, member.Host, member.Port, DataCenterOf(ring, member)) { LanePort = lanePortOf(member.ReplicaId) };

    /// <summary>This ring with the lane ports of a response that <see cref="HasOnlyLanePorts"/>.</summary>
    internal ClientRing WithLanePortsOf(ClientRing update) => this with
    {
        Members = [.. Members.Select(member => update.Members.FirstOrDefault(moved => moved.Replica == member.Replica) ?? member)],
    };

    /// <summary>Formats a summary for logs.</summary>
    public override string ToString() => $"{nameof(ClientRing)} {{ {Epoch}, {Members.Length} members, {Partitions.Length} partitions }}";

    /// <summary>An older ring can treat several data centers as one, and so must its clients.</summary>
    private static string DataCenterOf(RingDocument ring, RingMember member) =>
        ring.DataCenters.IsEmpty ? ring.Members[ring.Partitions[0].Readers[0]].DataCenter : member.DataCenter;
}
