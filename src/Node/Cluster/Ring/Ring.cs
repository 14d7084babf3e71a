using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.IO.Hashing;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>An owner list that one or more partitions have in common.</summary>
/// <param name="Owners">The owners, in order of preference.</param>
/// <param name="Partitions">The number of partitions that have exactly this list.</param>
internal sealed record OwnerList(ImmutableArray<RingMember> Owners, int Partitions);

/// <summary>
/// A decided <see cref="RingDocument"/>, indexed for request routing: a token's partition, its owners and fallback nodes, and replica
/// names. Immutable, with one instance per ring epoch.
/// </summary>
/// <remarks>
/// While a partition is moving, "owners" means the nodes that serve reads: the old owners, until the new ones have all data
/// (<see cref="MovePhase"/>). Writes go to both the old and the new owners (<see cref="WriteOwnerIdsOf"/>) and need a quorum of each.
/// </remarks>
internal sealed class Ring
{
    private readonly int _shift;
    private readonly ImmutableArray<ImmutableArray<RingMember>> _owners;
    private readonly ImmutableArray<ImmutableArray<ReplicaId>> _ownerIds;
    private readonly ImmutableArray<ImmutableArray<ReplicaId>> _writerIds;
    private readonly QuorumRequirement?[] _majorities;

    // Cached requirements: at most two for each partition, data center and consistency level that the ring can meet.
    private readonly CachedRequirement?[] _requirements;

    // Cached fallback nodes. Finding them visits many partitions, and every write needs them while a node is down.
    private readonly ConcurrentDictionary<(int Partition, string DataCenter), ImmutableArray<RingMember>> _fallbacks = new();
    private readonly Dictionary<ReplicaId, RingMember> _members;
    private readonly RingMember[] _present;
    private readonly Dictionary<ReplicaId, string> _names;
    private readonly Dictionary<ReplicaId, int> _partitionsOf = [];

    /// <summary>The total number of partition replicas.</summary>
    private readonly int _copies;

    /// <summary>Indexes a document. Throws <see cref="InvalidDataException"/> if the document is inconsistent.</summary>
    public Ring(RingDocument document)
    {
        Validate(document);
        Document = document;
        StoredIndexes = ExpiryIndex.WithDeclared(document);
        _majorities = new QuorumRequirement?[document.Partitions.Length];
        _requirements = new CachedRequirement?[document.Partitions.Length];
        _shift = 64 - BitOperations.Log2((uint)document.Partitions.Length);
        // Many partitions share one owner list, so each distinct list is created once.
        var lists = new Dictionary<ImmutableArray<int>, OwnerList>(IndexesComparer.Instance);
        foreach (var partition in document.Partitions)
        {
            ref var list = ref CollectionsMarshal.GetValueRefOrAddDefault(lists, partition.Readers, out _);
            list = (list ?? new OwnerList(MembersAt(partition.Readers), 0)) with { Partitions = (list?.Partitions ?? 0) + 1 };
        }

        OwnerLists = [.. lists.Values];
        var idsOf = lists.ToDictionary(
            list => list.Key, list => list.Value.Owners.Select(owner => owner.ReplicaId).ToImmutableArray(), IndexesComparer.Instance);
        _owners = [.. document.Partitions.Select(partition => lists[partition.Readers].Owners)];
        _ownerIds = [.. document.Partitions.Select(partition => idsOf[partition.Readers])];
        _writerIds = [.. document.Partitions.Select((partition, index) => partition.Phase == MovePhase.None
            ? _ownerIds[index]
            : [.. _ownerIds[index].Concat(partition.Holders.Select(holder => document.Members[holder].ReplicaId)).Distinct()])];
        foreach (var list in OwnerLists)
        {
            _copies += list.Owners.Length * list.Partitions;
            foreach (var owner in list.Owners)
                _partitionsOf[owner.ReplicaId] = _partitionsOf.GetValueOrDefault(owner.ReplicaId) + list.Partitions;
        }

        _members = document.Members.ToDictionary(member => member.ReplicaId);
        _present = [.. document.Members.Where(member => member.IsPresent)];
        MarkTerm = MarkTermOf(document);
        _names = UniqueNames(document.Members);
        _names.Add(VersionActor.Agreement.Replica, "agreed");
        _names.Add(VersionActor.Restore, "restored");
        DataCenters = document.DataCenters.IsEmpty ? [""] : [.. document.DataCenters.Select(dataCenter => dataCenter.Name)];
        Tiebreakers = DataCenters.RemoveAll(name => !RingCopies.IsTiebreaker(document, name));
        Quorums = RingCopies.QuorumsOf(document);
        Conflicts = new ConflictPolicies(document);
        Names = NameOf;
        LongestNameBytes = _names.Values.Max(Encoding.UTF8.GetByteCount);
        ByName = (one, other) => string.CompareOrdinal(NameOf(one.Actor.Replica), NameOf(other.Actor.Replica)) is var order && order != 0
            ? order
            : one.Actor.Epoch.CompareTo(other.Actor.Epoch);
        ContextCodec = new ContextSeal(document.ContextKey.AsSpan(), [.. document.Members.Select(member => member.ReplicaId)]);
    }

    /// <summary>The document that this ring was made from.</summary>
    public RingDocument Document { get; }

    /// <inheritdoc cref="ExpiryIndex.WithDeclared"/>
    public ImmutableArray<FieldIndex> StoredIndexes { get; }

    /// <summary>How conflicts between concurrent writes are resolved.</summary>
    public ConflictPolicies Conflicts { get; }

    /// <summary>
    /// Every distinct owner list, with the number of its partitions. A condition over all partitions need only be checked for these.
    /// </summary>
    public ImmutableArray<OwnerList> OwnerLists { get; }

    /// <summary>The members that receive the writes of some partition.</summary>
    private HashSet<ReplicaId> WriteOwners => field ??= [.. _writerIds.SelectMany(owners => owners)];

    /// <summary>Tells which strong keys are available together.</summary>
    public OwnerSets OwnerSets => field ??= new OwnerSets(this);

    /// <summary>Tells which sloppy writes need a third copy.</summary>
    public ThirdCopies ThirdCopies => field ??= new ThirdCopies(this);

    /// <summary>Seals and opens the context tokens that clients carry.</summary>
    public ContextSeal ContextCodec { get; }

    /// <summary>The names of the data centers; a single empty name if the ring has only one.</summary>
    public ImmutableArray<string> DataCenters { get; }

    /// <summary>The data centers that only complete majorities (<see cref="RingCopies.IsTiebreaker"/>).</summary>
    public ImmutableArray<string> Tiebreakers { get; }

    /// <summary>The UTF-8 length of the longest <see cref="NameOf"/>.</summary>
    public int LongestNameBytes { get; }

    /// <summary>The default W and R.</summary>
    public DefaultQuorums Quorums { get; }

    /// <inheritdoc cref="MarkTermOf"/>
    public uint MarkTerm { get; }

    /// <summary>The ring epoch.</summary>
    public long Epoch => Document.Epoch;

    /// <summary>The members that can receive requests, including those that currently own no partition.</summary>
    public IEnumerable<RingMember> Members => _present;

    /// <summary>True while any partition is moving to other owners.</summary>
    public bool IsMoving => Document.Partitions.Any(partition => partition.Phase != MovePhase.None);

    /// <summary>The ring's mark term, which grows whenever a member is lost or removed.</summary>
    public static uint MarkTermOf(RingDocument ring) => 1 + (uint)ring.Members.Count(member => !member.IsPresent);

    public int PartitionOf(Token token) => _shift == 64 ? 0 : (int)(token.Value >> _shift);

    public Token StartOf(int partition) => new(_shift == 64 ? 0 : (ulong)partition << _shift);

    public TokenRange RangeOf(int partition) => new(
        StartOf(partition),
        new Token(partition == Document.Partitions.Length - 1 ? ulong.MaxValue : StartOf(partition + 1).Value - 1));

    /// <summary>
    /// An order-independent hash of the partition's old and new owners. The sender and the receiver of a purge command must agree on them.
    /// Otherwise one of them could mistake a node for an owner, and that node would never be checked for stray copies.
    /// </summary>
    public ulong PurgeDigestOf(int partition)
    {
        var ids = new List<ulong> { (ulong)Document.Partitions.Length };
        ids.AddRange([(ulong)PartitionAt(partition).ChangedInEpoch, (ulong)Document.Generation]);
        ids.Add(0);
        ids.AddRange(WriteOwnerIdsOf(partition).Select(owner => owner.Value).Order());
        var bytes = new byte[ids.Count * sizeof(ulong)];
        for (var i = 0; i < ids.Count; i++) BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(i * sizeof(ulong)), ids[i]);
        return XxHash3.HashToUInt64(bytes);
    }

    /// <inheritdoc cref="QuorumRequirement.OfStrongKeys"/>
    public QuorumRequirement MajorityOf(int partition) => _majorities[partition] ??= QuorumRequirement.OfStrongKeys(this, partition);

    /// <summary>The owners of a partition, in order of preference.</summary>
    public ImmutableArray<RingMember> OwnersOf(int partition) => _owners[partition];

    /// <summary>The owners of a token, in order of preference.</summary>
    public ImmutableArray<RingMember> OwnersOf(Token token) => _owners[PartitionOf(token)];

    /// <summary>The replica IDs of a partition's owners, in order of preference.</summary>
    public ImmutableArray<ReplicaId> OwnerIdsOf(int partition) => _ownerIds[partition];

    /// <summary>
    /// The replica IDs of all nodes that receive a partition's writes: its owners first, then those on the other side of a move.
    /// </summary>
    public ImmutableArray<ReplicaId> WriteOwnerIdsOf(int partition) => _writerIds[partition];

    /// <summary>The entry of a partition in the ring document: its owners, and the phase of its move.</summary>
    public Partition PartitionAt(int partition) => Document.Partitions[partition];

    /// <summary>The members at the given indexes in the document's list.</summary>
    public ImmutableArray<RingMember> MembersAt(ImmutableArray<int> indexes) => [.. indexes.Select(index => Document.Members[index])];

    /// <summary>The number of owners that a consistency level requires for a partition.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="level">The consistency level.</param>
    /// <param name="byDefault">The ring's W or R, for requests that do not name a level.</param>
    /// <param name="localDataCenter">The coordinator's data center (<see cref="DataCenterOf(ReplicaId)"/>).</param>
    /// <param name="isWrite">True for a write: during a move it needs a quorum of the old and of the new owners.</param>
    public QuorumRequirement RequirementOf(int partition, Consistency level, int byDefault, string localDataCenter, bool isWrite = false)
    {
        // No data center has this many replicas, so the request will be rejected. Do not cache the result, because clients can send any
        // number.
        if (level.Code > Document.Replicas) return QuorumRequirement.Of(this, partition, level, byDefault, localDataCenter, isWrite);
        for (var known = Volatile.Read(ref _requirements[partition]); known is not null; known = known.Next)
        {
            if (known.Requirement.Level == level && known.IsWrite == isWrite && known.ByDefault == byDefault
                && known.DataCenter == localDataCenter)
            {
                return known.Requirement;
            }
        }

        // If threads race, an entry may be lost, and is then computed again.
        var requirement = QuorumRequirement.Of(this, partition, level, byDefault, localDataCenter, isWrite);
        Volatile.Write(ref _requirements[partition], new(requirement, byDefault, localDataCenter, isWrite, _requirements[partition]));
        return requirement;
    }

    /// <summary>The owners of a partition in one data center, in order of preference.</summary>
    public ImmutableArray<RingMember> OwnersIn(int partition, string dataCenter) => In(_owners[partition], dataCenter);

    /// <summary>Filters members by data center. Returns all of them if the ring has only one data center.</summary>
    public ImmutableArray<RingMember> In(ImmutableArray<RingMember> members, string dataCenter) =>
        Document.DataCenters.IsEmpty ? members : [.. members.Where(member => member.DataCenter == dataCenter)];

    /// <summary>The number of replicas (N) in a data center.</summary>
    public int ReplicasIn(string dataCenter) => Document.DataCenters.IsEmpty
        ? Document.Replicas
        : ConfiguredIn(dataCenter);

    private int ConfiguredIn(string dataCenter) => Document.DataCenters.FirstOrDefault(desired => desired.Name == dataCenter) switch
    {
        null => 0,
        // The nodes of a data center that is being retired serve requests until they have left.
        { Replicas: 0 } => Quorums.Replicas,
        var desired => desired.Replicas,
    };

    /// <summary>A member's data center, for consistency levels and fallback selection; empty if the ring has only one.</summary>
    public string DataCenterOf(RingMember member) => Document.DataCenters.IsEmpty ? "" : member.DataCenter;

    /// <summary>The data center of a replica; the first one if the replica is not a member.</summary>
    public string DataCenterOf(ReplicaId replica) =>
        !Document.DataCenters.IsEmpty && MemberOf(replica) is { } member ? DataCenterOf(member) : DataCenters[0];

    /// <summary>
    /// A partition's fallback nodes in order of preference, found by walking clockwise over the owners of the following partitions. Nodes
    /// in the local data center come first. Within a data center, racks with the fewest replicas of the partition come first. Old and new
    /// owners are excluded.
    /// </summary>
    public ImmutableArray<RingMember> FallbacksOf(int partition, string localDataCenter) =>
        _fallbacks.TryGetValue((partition, localDataCenter), out var known)
            ? known
            : _fallbacks.GetOrAdd((partition, localDataCenter), [.. Fallbacks(partition, localDataCenter)]);

    private IEnumerable<RingMember> Fallbacks(int partition, string localDataCenter)
    {
        var walk = Walk(partition);
        var taken = new Dictionary<(string, string), int>();
        foreach (var owner in _owners[partition]) Take(owner);
        foreach (var dataCenter in DataCenters.OrderByDescending(name => name == localDataCenter))
        {
            var left = walk.Where(member => DataCenterOf(member) == dataCenter).ToList();
            while (left.Count > 0)
            {
                var next = left.MinBy(member => taken.GetValueOrDefault(RackOf(member)))!;
                left.Remove(next);
                Take(next);
                yield return next;
            }
        }

        void Take(RingMember member) => taken[RackOf(member)] = taken.GetValueOrDefault(RackOf(member)) + 1;

        static (string, string) RackOf(RingMember member) => (member.DataCenter, member.Rack);
    }

    /// <summary>The member with a replica ID; null if there is none or it was removed.</summary>
    public RingMember? MemberOf(ReplicaId replica) =>
        _members.TryGetValue(replica, out var member) && member.IsPresent ? member : null;

    /// <summary>The state of a replica; null if the replica was never a member.</summary>
    public RingMemberState? StateOf(ReplicaId replica) => _members.TryGetValue(replica, out var member) ? member.State : null;

    /// <summary>How far a member's leave has progressed.</summary>
    public LeaveStage LeaveStageOf(ReplicaId member)
    {
        if (StateOf(member) != RingMemberState.Leaving || _partitionsOf.ContainsKey(member)) return LeaveStage.Serving;
        return WriteOwners.Contains(member) ? LeaveStage.ServesNoReads : LeaveStage.OwnsNothing;
    }

    /// <summary>
    /// True if the most recent member with this name has left the ring. Its process may be restarted, as Kubernetes does whenever a pod
    /// exits. The node then has a new replica ID and joins only with an operator's approval.
    /// </summary>
    public bool HasLeft(string name) => Document.Members.LastOrDefault(member => member.Name == name) is { State: RingMemberState.Removed };

    /// <summary>True if all members at an address were removed or declared lost.</summary>
    public bool HasGivenUp(string? host, int? port)
    {
        var there = Document.Members.Where(member => member.Host == host && member.Port == port).ToList();
        return there.Count > 0 && there.All(member => !member.IsPresent);
    }

    /// <summary>A replica's display name: the member's name, with a suffix if another replica has or had the same name.</summary>
    public string NameOf(ReplicaId replica) => _names.TryGetValue(replica, out var name) ? name : replica.ToString();

    /// <summary><see cref="NameOf"/> as a delegate that is allocated only once.</summary>
    public Func<ReplicaId, string> Names { get; }

    /// <summary>Orders version vector entries by replica name, then by dot epoch.</summary>
    public Comparison<VectorEntry> ByName { get; }

    /// <summary>The share of all replicas that a member owns, 0 to 1.</summary>
    public double ShareOf(ReplicaId replica) => (double)PartitionsOf(replica) / _copies;

    /// <summary>The number of partitions in a phase of a move.</summary>
    public int PartitionsIn(MovePhase phase) => Document.Partitions.Count(partition => partition.Phase == phase);

    /// <summary>The number of partitions that a member owns.</summary>
    public int PartitionsOf(ReplicaId replica) => _partitionsOf.GetValueOrDefault(replica);

    private List<RingMember> Walk(int partition)
    {
        var seen = _writerIds[partition].ToHashSet();
        var walk = new List<RingMember>();
        var others = _present.Count(member => !seen.Contains(member.ReplicaId));
        for (var step = 1; step < _owners.Length && walk.Count < others; step++)
        {
            foreach (var member in _owners[(partition + step) % _owners.Length])
            {
                if (member.IsPresent && seen.Add(member.ReplicaId)) walk.Add(member);
            }
        }

        return walk;
    }

    private static Dictionary<ReplicaId, string> UniqueNames(ImmutableArray<RingMember> members)
    {
        var uses = members.CountBy(member => member.Name).ToDictionary();
        return members.ToDictionary(
            member => member.ReplicaId,
            member => uses[member.Name] == 1 ? member.Name : $"{member.Name}~{member.ReplicaId.ToString()[..6]}");
    }

    private static void Validate(RingDocument document)
    {
        if (NodeFeatures.Obstacle(document) is { } obstacle) throw new InvalidDataException(obstacle);
        var replicas = new HashSet<ReplicaId> { VersionActor.Agreement.Replica };
        if (document.Members.FirstOrDefault(member => !replicas.Add(member.ReplicaId)) is { } duplicate)
            throw new InvalidDataException($"The ring lists the replica ID {duplicate.ReplicaId} twice, or that ID is reserved.");
        var partitions = document.Partitions.Length;
        if (partitions == 0 || !BitOperations.IsPow2(partitions))
            throw new InvalidDataException($"The ring has {partitions} partitions, which is not a power of two.");
        if (document.PartitionsWanted != 0 && (!BitOperations.IsPow2(document.PartitionsWanted) || document.PartitionsWanted >= partitions))
            throw new InvalidDataException($"A ring cannot merge {partitions} partitions into {document.PartitionsWanted}.");
        foreach (var partition in document.Partitions)
        {
            if (partition.Next.IsEmpty != (partition.Phase == MovePhase.None) || !Enum.IsDefined(partition.Phase))
                throw new InvalidDataException($"Invalid move phase {partition.Phase} for owners [{string.Join(',', partition.Next)}].");
            if (partition.Holders.Any(index => index < 0 || index >= document.Members.Length))
                throw new InvalidDataException($"A partition has an owner outside the list of {document.Members.Length} members.");
            if (!partition.Survivors.IsEmpty && partition.Phase != MovePhase.Pending)
                throw new InvalidDataException("A partition lists survivors of a recovery, but has no pending move.");
            if (partition.Owners.IsEmpty || partition.Owners.Distinct().Count() != partition.Owners.Length)
                throw new InvalidDataException($"A partition has missing or duplicate owners: [{string.Join(',', partition.Owners)}].");
            if (partition.Next.Distinct().Count() != partition.Next.Length)
                throw new InvalidDataException($"A partition moves to duplicate owners: [{string.Join(',', partition.Next)}].");
        }
    }

    /// <summary>A node of the linked list of one partition's requirements.</summary>
    private sealed record CachedRequirement(
        QuorumRequirement Requirement, int ByDefault, string DataCenter, bool IsWrite, CachedRequirement? Next);

    /// <summary>Compares lists of member indexes by value.</summary>
    private sealed class IndexesComparer : IEqualityComparer<ImmutableArray<int>>
    {
        public static IndexesComparer Instance { get; } = new();

        public bool Equals(ImmutableArray<int> left, ImmutableArray<int> right) => left.AsSpan().SequenceEqual(right.AsSpan());

        public int GetHashCode(ImmutableArray<int> indexes) => (int)XxHash3.HashToUInt64(MemoryMarshal.AsBytes(indexes.AsSpan()));
    }
}
