using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>The state of a node in the ring. The numeric values are part of the disk format.</summary>
internal enum RingMemberState
{
    /// <summary>The node owns its share.</summary>
    Member = 1,

    /// <summary>The node has left or was removed. Its replica ID stays listed permanently and is never readmitted.</summary>
    Removed = 2,

    /// <summary>The node is receiving its share of partitions, or is about to. It becomes a member once it owns one.</summary>
    Joining = 3,

    /// <summary>The node is transferring its partitions to other nodes, and is removed when it owns none.</summary>
    Leaving = 4,

    /// <summary>
    /// An operator or the node's replacement has declared the node and its data permanently lost. It has no vote and no lane, no node waits
    /// for it, and it counts as having persisted every ring. It is removed when it owns no partitions.
    /// </summary>
    Lost = 5,
}

/// <summary>One node of the ring.</summary>
/// <param name="Name">Unique among members; letters, digits, '-' and '_'.</param>
/// <param name="ReplicaId">The node's identity. Its host and port may change.</param>
/// <param name="Host">The host at which other nodes reach it.</param>
/// <param name="Port">The port at which other nodes reach it.</param>
/// <param name="DataCenter">The name of its data center.</param>
/// <param name="Rack">The name of its rack.</param>
/// <param name="Weight">Its share of the partitions relative to the other members; at least 1.</param>
/// <param name="State">Its state in the ring.</param>
internal sealed record RingMember(
    string Name, ReplicaId ReplicaId, string Host, int Port, string DataCenter, string Rack, int Weight, RingMemberState State)
{
    /// <summary>The index of the member whose share this one has taken over; null for none.</summary>
    public int? Replaces { get; init; }

    /// <summary>True once the autoscaler has seen that the node of this removed member is no longer being run.</summary>
    internal bool IsStopped { get; init; }

    /// <summary>True if the member was removed before it became an owner, so that no data or change has depended on it.</summary>
    internal bool IsJoinCanceled { get; init; }

    /// <summary>Fields written by a later release, kept unchanged.</summary>
    internal ImmutableArray<byte> UnknownFields { get; init; } = [];

    /// <summary>True if the node receives requests, has a vote and may own partitions.</summary>
    public bool IsPresent => State is RingMemberState.Member or RingMemberState.Joining or RingMemberState.Leaving;

    /// <summary>True if the node is assigned partitions.</summary>
    public bool TakesShare => State is RingMemberState.Member or RingMemberState.Joining;
}

/// <summary>The phases in which a partition moves to other owners. The numeric values are part of the disk format.</summary>
internal enum MovePhase
{
    /// <summary>The partition is not moving.</summary>
    None = 0,

    /// <summary>The new owners receive writes and stream the existing data. Reads go to the old owners.</summary>
    Pending = 1,

    /// <summary>Reads go to the new owners. Writes still go to both.</summary>
    Moved = 2,
}

/// <summary>One of the equal-sized ranges of the token space, with its owners.</summary>
/// <param name="Owners">Distinct indexes into the member list, in order of preference. During a move, the old owners.</param>
/// <param name="ChangedInEpoch">The ring epoch in which the owners, or the phase of their move, last changed.</param>
internal sealed record Partition(ImmutableArray<int> Owners, long ChangedInEpoch)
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

    /// <summary>The owners that serve reads.</summary>
    public ImmutableArray<int> Readers => Phase == MovePhase.Moved ? Next : Owners;

    /// <summary>The owners that the partition has once its move is done.</summary>
    public ImmutableArray<int> Target => Next.IsEmpty ? Owners : Next;
}

/// <summary>How many owners each partition has in a data center.</summary>
/// <param name="Name">The data center name that its members report.</param>
/// <param name="Replicas">The number of owners in the data center, at least 1.</param>
internal sealed record DataCenterReplicas(string Name, int Replicas);

/// <summary>Whether the partition count grows automatically. The numeric values are part of the disk format.</summary>
internal enum PartitionSizing
{
    /// <summary>The cluster was founded by an earlier release, and the choice has not been recorded yet.</summary>
    Unspecified = 0,

    Automatic = 1,

    /// <summary>An operator has chosen the count.</summary>
    Pinned = 2,
}

/// <summary>The minimum and maximum number of nodes that the autoscaler keeps.</summary>
internal sealed record NodeLimits(int Least, int Most);

/// <summary>
/// The versioned, immutable document that lists the cluster's members and each partition's owners. Every node stores it on disk and loads
/// it at startup. Nodes use only documents that the members have agreed on.
/// </summary>
internal sealed record RingDocument
{
    /// <summary>A random ID generated with the first ring. It keeps nodes of different clusters apart.</summary>
    public required Guid ClusterId { get; init; }

    /// <summary>The version of the document, from 1. Each change of the ring increments it.</summary>
    public required long Epoch { get; init; }

    /// <summary>All current and former members. The list is append-only, so indexes into it stay valid.</summary>
    public required ImmutableArray<RingMember> Members { get; init; }

    /// <summary>The Q partitions, where Q is a power of two. Partition i starts at token i * 2^64 / Q.</summary>
    public required ImmutableArray<Partition> Partitions { get; init; }

    /// <summary>
    /// N: the target number of owners per partition, across all data centers. The actual number differs while there are too few nodes,
    /// and while data is being copied.
    /// </summary>
    public required int Replicas { get; init; }

    /// <summary>
    /// The data centers, in the order in which partitions list their owners. Empty if the ring treats all members as one data center
    /// regardless of the names that they report, as all rings created before multi-data-center support do.
    /// </summary>
    public ImmutableArray<DataCenterReplicas> DataCenters { get; init; } = [];

    /// <summary>The default W, counted in the coordinator's data center.</summary>
    public required int WriteQuorum { get; init; }

    /// <summary>The default R, counted in the coordinator's data center.</summary>
    public required int ReadQuorum { get; init; }

    /// <summary>The secret key that signs context tokens: 32 random bytes, never sent to clients.</summary>
    public required ImmutableArray<byte> ContextKey { get; init; }

    /// <summary>
    /// How concurrent writes are resolved, by key prefix; the prefixes are distinct. Keys without a matching rule keep siblings.
    /// </summary>
    public ImmutableArray<ConflictRule> ConflictRules { get; init; } = [];

    /// <summary>
    /// How many times an operator has restored the whole cluster from a backup. State that members recorded about each other in an earlier
    /// generation is invalid.
    /// </summary>
    public int Generation { get; init; }

    /// <summary>
    /// The lowest revision of any strong key. A new cluster takes it from the clock, and a recovery raises it above the revisions of lost
    /// writes.
    /// </summary>
    public long RevisionFloor { get; init; }

    /// <summary>
    /// The tokens whose acknowledged strong writes a recovery may have lost, as the first and last token of each range, in ascending order.
    /// </summary>
    internal ImmutableArray<ulong> LostTokens { get; init; } = [];

    /// <summary>
    /// The target partition count of a partition merge in progress, a power of two below the current count; 0 if there is no merge.
    /// </summary>
    public int PartitionsWanted { get; init; }

    internal PartitionSizing PartitionSizing { get; init; }

    /// <summary>
    /// The ring's version and the facts about its keys, in ascending order. Features are never removed, and unknown values are preserved.
    /// </summary>
    public ImmutableArray<NodeFeature> Features { get; init; } = [];

    /// <summary>The version for which the cluster was founded or last finalized.</summary>
    internal ClusterVersion Version => ClusterVersions.Of(Features);

    /// <summary>True if partitions that could not be redirected connect the cells of the latest plan.</summary>
    internal bool NeedsRegrouping { get; init; }

    /// <summary>True while an operator has suspended the automatic replacement of members.</summary>
    internal bool SuspendsReplacement { get; init; }

    /// <summary>The autoscaler's limits, if an operator has overridden the settings.</summary>
    internal NodeLimits? NodeLimits { get; init; }

    /// <summary>The prefixes whose changes are logged; the prefixes are distinct.</summary>
    internal ImmutableArray<Feed> Feeds { get; init; } = [];

    /// <summary>The indexed fields.</summary>
    internal ImmutableArray<FieldIndex> Indexes { get; init; } = [];

    /// <summary>A rule change that waits for transactions; null for none.</summary>
    internal DeferredRules? DeferredRules { get; init; }

    /// <summary>The users and the access mode. Contains password hashes, and is never sent to clients.</summary>
    internal AccessPolicy Access { get; init; } = AccessPolicy.Empty;

    /// <summary>
    /// Fields written by a later release, kept unchanged. Unknown partition fields are dropped, so any new one must require a feature.
    /// </summary>
    internal ImmutableArray<byte> UnknownFields { get; init; } = [];

    /// <summary>Returns this ring with an additional required feature.</summary>
    public RingDocument Needing(NodeFeature feature) =>
        Features.Contains(feature) ? this : this with { Features = [.. Features.Append(feature).Order()] };

    /// <summary>Returns this ring with at least the given version.</summary>
    internal RingDocument WithVersion(ClusterVersion version) =>
        this with { Features = [.. Features.Union(ClusterVersions.FeaturesOf(version)).Order()] };
}
