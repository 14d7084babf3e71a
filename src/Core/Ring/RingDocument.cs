using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>The state of a node in the ring. The numbers are on disk.</summary>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public enum RingMemberState
{
    /// <summary>The node owns its share.</summary>
    Member = 1,

    /// <summary>The node has left or was removed. Its replica id stays listed for ever, and is never readmitted.</summary>
    Removed = 2,

    /// <summary>The node is taking over its share, or is going to. It becomes a member once it owns the first partition of it.</summary>
    Joining = 3,

    /// <summary>The node is handing over its partitions, and is removed when it owns none.</summary>
    Leaving = 4,

    /// <summary>
    /// The node and its data are gone for good, as declared by an operator or by the node's own successor. It has no vote and no lane, no one waits
    /// for it, it counts as having persisted every ring, and it is removed when it owns nothing.
    /// </summary>
    Lost = 5,
}

/// <summary>One node of the ring.</summary>
/// <param name="Name">Unique among members; letters, digits, '-' and '_'.</param>
/// <param name="ReplicaId">Identifies the node. Host and port are only hints of where to find it.</param>
/// <param name="Host">The host at which other nodes reach it.</param>
/// <param name="Port">The port at which other nodes reach it.</param>
/// <param name="DataCenter">The name of its data centre.</param>
/// <param name="Rack">The name of its rack.</param>
/// <param name="Weight">Its share of the partitions, relative to the weights of the other members; from 1.</param>
/// <param name="State">Its state in the ring.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record RingMember(
    string Name, ReplicaId ReplicaId, string Host, int Port, string DataCenter, string Rack, int Weight, RingMemberState State)
{
    /// <summary>The index of the member whose share this one has taken over; null for none.</summary>
    public int? Replaces { get; init; }

    /// <summary>Fields written by a later release, kept unchanged.</summary>
    internal ImmutableArray<byte> UnknownFields { get; init; } = [];

    /// <summary>True if the node can be asked, has a vote, and may own partitions.</summary>
    public bool IsPresent => State is RingMemberState.Member or RingMemberState.Joining or RingMemberState.Leaving;

    /// <summary>True if the node is assigned partitions.</summary>
    public bool TakesShare => State is RingMemberState.Member or RingMemberState.Joining;
}

/// <summary>The phases in which a partition moves to other owners. The numbers are on disk.</summary>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public enum MovePhase
{
    /// <summary>The partition is not moving.</summary>
    None = 0,

    /// <summary>The new owners take writes, and pull the older data. Reads go to the old owners.</summary>
    Pending = 1,

    /// <summary>Reads go to the new owners. Writes still go to both.</summary>
    Moved = 2,
}

/// <summary>One of the equal parts of the token space, with its owners.</summary>
/// <param name="Owners">Indexes into the list of members, in order of preference; distinct. While the partition moves, the old owners.</param>
/// <param name="ChangedInEpoch">The ring epoch in which the owners, or the phase of their move, last changed.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record Partition(ImmutableArray<int> Owners, long ChangedInEpoch)
{
    /// <summary>The owners to which the partition moves, in order of preference; empty if it is not moving.</summary>
    public ImmutableArray<int> Next { get; init; } = [];

    /// <summary>The phase of the move; <see cref="MovePhase.None"/> exactly if <see cref="Next"/> is empty.</summary>
    public MovePhase Phase { get; init; }

    /// <summary>
    /// After a recovery, the members that may hold the only copy of a strong write. Empty unless the recovery's move is pending.
    /// </summary>
    public ImmutableArray<int> Survivors { get; init; } = [];

    /// <summary>All members that receive writes: old owners, new owners and survivors.</summary>
    internal IEnumerable<int> Holders => Owners.Union(Next).Union(Survivors);

    /// <summary>The owners that answer reads.</summary>
    public ImmutableArray<int> Readers => Phase == MovePhase.Moved ? Next : Owners;

    /// <summary>The owners that the partition has once its move is done.</summary>
    public ImmutableArray<int> Target => Next.IsEmpty ? Owners : Next;
}

/// <summary>How many owners each partition has in a data centre.</summary>
/// <param name="Name">The name of the data centre, as its members state it.</param>
/// <param name="Replicas">The number of owners there, from 1.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record DataCenterReplicas(string Name, int Replicas);

/// <summary>
/// The versioned document that lists the members of the cluster and the owners of each partition. Every node keeps it on disk and starts from it.
/// Immutable; nodes use only documents that the members have decided.
/// </summary>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record RingDocument
{
    /// <summary>A random id, drawn when the first ring is made. Nodes of different clusters never mix.</summary>
    public required Guid ClusterId { get; init; }

    /// <summary>The version of the document, from 1. Each change of the ring increments it.</summary>
    public required long Epoch { get; init; }

    /// <summary>All present and former members. The list only grows at its end, so that indexes into it stay valid.</summary>
    public required ImmutableArray<RingMember> Members { get; init; }

    /// <summary>The Q partitions, where Q is a power of two. Partition i holds the tokens from i * 2^64 / Q on.</summary>
    public required ImmutableArray<Partition> Partitions { get; init; }

    /// <summary>
    /// N: the number of owners that each partition should have, in all data centres together. The actual number may differ if the ring requires
    /// <see cref="NodeFeature.WantedReplicas"/>.
    /// </summary>
    public required int Replicas { get; init; }

    /// <summary>
    /// The data centres, in the order in which partitions list their owners. Empty if the ring treats all members as one data centre, whatever name
    /// they state; all rings from before the support of several data centres do.
    /// </summary>
    public ImmutableArray<DataCenterReplicas> DataCenters { get; init; } = [];

    /// <summary>W for requests that do not set it, in the data centre of the coordinator.</summary>
    public required int WriteQuorum { get; init; }

    /// <summary>R for requests that do not set it, in the data centre of the coordinator.</summary>
    public required int ReadQuorum { get; init; }

    /// <summary>The secret key for the checksums of context tokens: 32 random bytes, which clients never get.</summary>
    public required ImmutableArray<byte> ContextKey { get; init; }

    /// <summary>How concurrent writes are resolved, by key prefix; the prefixes are distinct. Keys without a matching rule keep siblings.</summary>
    public ImmutableArray<ConflictRule> ConflictRules { get; init; } = [];

    /// <summary>
    /// How many times an operator has restored the whole cluster from a backup. What members remember about each other from an earlier generation is
    /// invalid.
    /// </summary>
    public int Generation { get; init; }

    /// <summary>The lowest revision of any strong key. A recovery raises it above the revisions of lost writes.</summary>
    public long RevisionFloor { get; init; }

    /// <summary>
    /// The number of partitions after a merge of partitions that is under way, a power of two below the present number; 0 for no change.
    /// </summary>
    public int PartitionsWanted { get; init; }

    /// <summary>
    /// The features that every node in this ring must know, in ascending order. Numbers unknown to this release are kept. The list only grows.
    /// </summary>
    public ImmutableArray<NodeFeature> Features { get; init; } = [];

    /// <summary>
    /// Fields written by a later release, kept unchanged. Unknown fields of partitions are dropped: a ring that uses some requires a feature.
    /// </summary>
    internal ImmutableArray<byte> UnknownFields { get; init; } = [];

    /// <summary>This ring, with a feature that its nodes must know.</summary>
    public RingDocument Needing(NodeFeature feature) =>
        Features.Contains(feature) ? this : this with { Features = [.. Features.Append(feature).Order()] };
}
