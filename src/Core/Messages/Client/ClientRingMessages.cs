using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>Asks a node for its present ring, over a client's lane. Answered by <see cref="ClientRing"/> or <see cref="NotReady"/>.</summary>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record ClientRingQuery : IProtocolMessage;

/// <summary>A node of a <see cref="ClientRing"/>.</summary>
/// <param name="Replica">Identifies the node. Host and port are only hints of where to find it.</param>
/// <param name="Host">The host at which clients reach it.</param>
/// <param name="Port">Its Akka port.</param>
/// <param name="DataCenter">The name of its data centre.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record ClientRingMember(ReplicaId Replica, string Host, int Port, string DataCenter)
{
    /// <summary>The port on which it accepts lane connections; 0 while the answering node does not know it.</summary>
    public int LanePort { get; init; }
}

/// <summary>One of the equal parts of the token space.</summary>
/// <param name="Owners">Indexes into the list of members, in order of preference.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record ClientPartition(ImmutableArray<int> Owners);

/// <summary>
/// The part of the ring that a client needs to send requests straight to a key's owners. It may be stale: a node forwards requests for keys that it
/// does not own.
/// </summary>
/// <param name="Epoch">The ring epoch, from 1; a higher one is newer.</param>
/// <param name="Members">All members of the ring document, including those that have left, so that indexes are the same.</param>
/// <param name="Partitions">The partitions; their number is a power of two, and partition i holds the tokens from i * 2^64 / Q on.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record ClientRing(long Epoch, ImmutableArray<ClientRingMember> Members, ImmutableArray<ClientPartition> Partitions) : ClientReply
{
    /// <summary>The client's view of a ring, without lane ports.</summary>
    public static ClientRing Of(RingDocument ring) => Of(ring, _ => 0);

    /// <summary>The client's view of a ring, with lane ports.</summary>
    internal static ClientRing Of(RingDocument ring, Func<ReplicaId, int> lanePortOf) => new(
        ring.Epoch,
        [
            .. ring.Members.Select(member => new ClientRingMember(member.ReplicaId, member.Host, member.Port, member.DataCenter) { LanePort = lanePortOf(member.ReplicaId) }),
        ],
        [.. ring.Partitions.Select(partition => new ClientPartition(partition.Readers))]);

    /// <summary>Text for logs.</summary>
    public override string ToString() => $"{nameof(ClientRing)} {{ {Epoch}, {Members.Length} members, {Partitions.Length} partitions }}";
}
