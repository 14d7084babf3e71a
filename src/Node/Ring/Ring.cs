using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.IO.Hashing;
using System.Numerics;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A list of owners that one or more partitions have in common.</summary>
/// <param name="Owners">The owners, in order of preference.</param>
/// <param name="Partitions">The number of partitions that have exactly this list.</param>
internal sealed record OwnerList(ImmutableArray<RingMember> Owners, int Partitions);

/// <summary>
/// A decided <see cref="RingDocument"/>, indexed for requests: the partition of a token, its owners, the nodes that can stand in for them,
/// and the names of replicas. Immutable. There is one object for each ring epoch.
/// </summary>
/// <remarks>
/// While a partition moves, "owners" means the nodes that answer reads: the old owners, until the new ones have all data
/// (<see cref="MovePhase"/>). Writes go to the old and the new owners (<see cref="WriterIdsOf"/>) and need a quorum of each.
/// </remarks>
internal sealed class Ring
{
    private readonly int _shift;
    private readonly ImmutableArray<ImmutableArray<RingMember>> _owners;
    private readonly ImmutableArray<ImmutableArray<ReplicaId>> _ownerIds;
    private readonly ImmutableArray<ImmutableArray<ReplicaId>> _writerIds;
    private readonly QuorumRequirement?[] _majorities;

    // Requirements that were asked for before. There are at most two for each partition, data centre and consistency level that the ring
    // can meet.
    private readonly ConcurrentDictionary<(int Partition, Consistency Level, int ByDefault, string Near, bool IsWrite), QuorumRequirement> _requirements = new();

    // Stand-ins that were asked for before. The walk visits many partitions, and while a node is down every write needs the result.
    private readonly ConcurrentDictionary<(int Partition, string Near), ImmutableArray<RingMember>> _fallbacks = new();
    private readonly Dictionary<ReplicaId, RingMember> _members;
    private readonly Dictionary<ReplicaId, string> _names;
    private readonly Dictionary<ReplicaId, int> _partitionsOf = [];

    /// <summary>The number of copies of all partitions.</summary>
    private readonly int _copies;

    /// <summary>Indexes a document. Throws <see cref="InvalidDataException"/> if the document contradicts itself.</summary>
    public Ring(RingDocument document)
    {
        Validate(document);
        Document = document;
        _majorities = new QuorumRequirement?[document.Partitions.Length];
        _shift = 64 - BitOperations.Log2((uint)document.Partitions.Length);
        // Many partitions share one list of owners, so each distinct list is created once.
        var lists = new Dictionary<ImmutableArray<int>, OwnerList>(PlacesComparer.Instance);
        foreach (var partition in document.Partitions)
        {
            ref var list = ref CollectionsMarshal.GetValueRefOrAddDefault(lists, partition.Readers, out _);
            list = (list ?? new OwnerList(MembersAt(partition.Readers), 0)) with { Partitions = (list?.Partitions ?? 0) + 1 };
        }

        OwnerLists = [.. lists.Values];
        var idsOf = lists.ToDictionary(
            list => list.Key, list => list.Value.Owners.Select(owner => owner.ReplicaId).ToImmutableArray(), PlacesComparer.Instance);
        _owners = [.. document.Partitions.Select(partition => lists[partition.Readers].Owners)];
        _ownerIds = [.. document.Partitions.Select(partition => idsOf[partition.Readers])];
        _writerIds = [.. document.Partitions.Select((partition, place) => partition.Phase == MovePhase.None
            ? _ownerIds[place]
            : [.. _ownerIds[place].Concat(partition.Holders.Select(holder => document.Members[holder].ReplicaId)).Distinct()])];
        foreach (var list in OwnerLists)
        {
            _copies += list.Owners.Length * list.Partitions;
            foreach (var owner in list.Owners) _partitionsOf[owner.ReplicaId] = _partitionsOf.GetValueOrDefault(owner.ReplicaId) + list.Partitions;
        }

        _members = document.Members.ToDictionary(member => member.ReplicaId);
        _names = document.Members.ToDictionary(member => member.ReplicaId, member => UniqueName(member, document.Members));
        _names.Add(VersionActor.Agreement.Replica, "agreed");
        DataCenters = document.DataCenters.IsEmpty ? [""] : [.. document.DataCenters.Select(dataCenter => dataCenter.Name)];
        Quorums = RingCopies.QuorumsOf(document);
        Conflicts = new ConflictPolicies(document.ConflictRules);
        (Names, DataCenterOfMember) = (NameOf, DataCenterOf);
        ByName = (one, other) => string.CompareOrdinal(NameOf(one.Actor.Replica), NameOf(other.Actor.Replica)) is var order && order != 0
            ? order
            : one.Actor.Epoch.CompareTo(other.Actor.Epoch);
        Seal = new ContextSeal(document.ContextKey.AsSpan(), [.. document.Members.Select(member => member.ReplicaId)]);
    }

    /// <summary>The document that this ring was made from.</summary>
    public RingDocument Document { get; }

    /// <summary>How conflicts between concurrent writes are resolved.</summary>
    public ConflictPolicies Conflicts { get; }

    /// <summary>
    /// Every distinct list of owners, with the number of its partitions. A condition over all partitions need only be checked for these.
    /// </summary>
    public ImmutableArray<OwnerList> OwnerLists { get; }

    /// <summary>Seals and opens the context tokens that clients carry.</summary>
    public ContextSeal Seal { get; }

    /// <summary>
    /// The names of the data centres, in the order of the lists of owners; a single empty name if the ring has only one data centre.
    /// </summary>
    public ImmutableArray<string> DataCenters { get; }

    /// <summary>W and R of requests that do not name them.</summary>
    public DefaultQuorums Quorums { get; }

    /// <summary>The ring epoch.</summary>
    public long Epoch => Document.Epoch;

    /// <summary>The members that can receive requests: also those that own no partition yet, or none any more.</summary>
    public IEnumerable<RingMember> Members => Document.Members.Where(member => member.IsPresent);

    /// <summary>True while any partition moves to other owners.</summary>
    public bool IsMoving => Document.Partitions.Any(partition => partition.Phase != MovePhase.None);

    public int PartitionOf(Token token) => _shift == 64 ? 0 : (int)(token.Value >> _shift);

    public Token StartOf(int partition) => new(_shift == 64 ? 0 : (ulong)partition << _shift);

    public TokenRange RangeOf(int partition) => new(
        StartOf(partition),
        new Token(partition == Document.Partitions.Length - 1 ? ulong.MaxValue : StartOf(partition + 1).Value - 1));

    /// <summary>
    /// A hash over the replica ids of all members and of the partition's owners, old and new, independent of their order. The node that
    /// sends the commands of a purge and the node that receives them must agree on both sets. Otherwise one of them could take a node for
    /// an owner that is none, and nobody would ask that node for stray copies.
    /// </summary>
    public ulong PurgeDigestOf(int partition)
    {
        var ids = new List<ulong> { (ulong)Document.Partitions.Length };
        ids.AddRange(Members.Select(member => member.ReplicaId.Value).Order());
        ids.Add(0);
        ids.AddRange(WriterIdsOf(partition).Select(owner => owner.Value).Order());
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

    /// <summary>The replica ids of a partition's owners, in order of preference.</summary>
    public ImmutableArray<ReplicaId> OwnerIdsOf(int partition) => _ownerIds[partition];

    /// <summary>
    /// The replica ids of all nodes that receive a partition's writes: its owners first, then those on the other side of a move.
    /// </summary>
    public ImmutableArray<ReplicaId> WriterIdsOf(int partition) => _writerIds[partition];

    /// <summary>The entry of a partition in the ring document: its owners, and the phase of its move.</summary>
    public Partition PartitionAt(int partition) => Document.Partitions[partition];

    /// <summary>The members at given places of the document's list.</summary>
    public ImmutableArray<RingMember> MembersAt(ImmutableArray<int> places) => [.. places.Select(place => Document.Members[place])];

    /// <summary>The number of owners that a consistency level requires for a partition.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="level">The consistency level.</param>
    /// <param name="byDefault">The ring's W or R, for requests that do not name a level.</param>
    /// <param name="near">The coordinator's data centre (<see cref="DataCenterOf(ReplicaId)"/>).</param>
    /// <param name="isWrite">True for a write: during a move it needs a quorum of the old and of the new owners.</param>
    public QuorumRequirement RequirementOf(int partition, Consistency level, int byDefault, string near, bool isWrite = false)
    {
        // No data centre has so many replicas, so the request will be refused. Such results are not cached, because clients may send any
        // number.
        if (level.Code > Document.Replicas) return QuorumRequirement.Of(this, partition, level, byDefault, near, isWrite);
        var key = (partition, level, byDefault, near, isWrite);
        return _requirements.TryGetValue(key, out var known)
            ? known
            : _requirements.GetOrAdd(key, QuorumRequirement.Of(this, partition, level, byDefault, near, isWrite));
    }

    /// <summary>The owners of a partition in one data centre, in order of preference.</summary>
    public ImmutableArray<RingMember> OwnersIn(int partition, string dataCenter) => In(_owners[partition], dataCenter);

    /// <summary>Filters members by data centre. Returns all of them if the ring has only one data centre.</summary>
    public ImmutableArray<RingMember> In(ImmutableArray<RingMember> members, string dataCenter) =>
        Document.DataCenters.IsEmpty ? members : [.. members.Where(member => member.DataCenter == dataCenter)];

    /// <summary>The number of replicas (N) in a data centre.</summary>
    public int ReplicasIn(string dataCenter) => Document.DataCenters.IsEmpty
        ? Document.Replicas
        : WishedIn(dataCenter);

    private int WishedIn(string dataCenter) => Document.DataCenters.FirstOrDefault(wished => wished.Name == dataCenter) switch
    {
        null => 0,
        // The nodes of a data center that is being retired serve requests until they have left.
        { Replicas: 0 } => Quorums.Replicas,
        var wished => wished.Replicas,
    };

    /// <summary>The data centre of a member, for consistency levels and stand-ins; empty if the ring has only one.</summary>
    public string DataCenterOf(RingMember member) => Document.DataCenters.IsEmpty ? "" : member.DataCenter;

    /// <summary>The data centre of a replica; the first one if the replica is not a member.</summary>
    public string DataCenterOf(ReplicaId replica) => MemberOf(replica) is { } member ? DataCenterOf(member) : DataCenters[0];

    /// <summary>
    /// The nodes that can stand in for owners, in order of preference. They follow from a clockwise walk over the owners of the next
    /// partitions. Nodes of the near data centre come first, and within a data centre those on the racks that hold the fewest copies of the
    /// partition. No old or new owner is among them.
    /// </summary>
    public ImmutableArray<RingMember> FallbacksOf(int partition, string near) => _fallbacks.TryGetValue((partition, near), out var known)
        ? known
        : _fallbacks.GetOrAdd((partition, near), [.. Fallbacks(partition, near)]);

    private IEnumerable<RingMember> Fallbacks(int partition, string near)
    {
        var walk = Walk(partition);
        var taken = new Dictionary<(string, string), int>();
        foreach (var owner in _owners[partition]) Take(owner);
        foreach (var dataCenter in DataCenters.OrderByDescending(name => name == near))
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

    /// <summary>The member with a replica id; null if there is none or it was removed.</summary>
    public RingMember? MemberOf(ReplicaId replica) =>
        _members.TryGetValue(replica, out var member) && member.IsPresent ? member : null;

    /// <summary>The state of a replica; null if the replica was never a member.</summary>
    public RingMemberState? StateOf(ReplicaId replica) => _members.TryGetValue(replica, out var member) ? member.State : null;

    /// <summary>
    /// True if the latest member with a name has left the ring. Its process may be started again, as Kubernetes does with every pod that
    /// ends. The node then has a new replica id, and joins only with an operator's consent.
    /// </summary>
    public bool HasLeft(string name) => Document.Members.LastOrDefault(member => member.Name == name) is { State: RingMemberState.Removed };

    /// <summary>True if all members at an address were removed or declared lost.</summary>
    public bool HasGivenUp(string? host, int? port)
    {
        var there = Document.Members.Where(member => member.Host == host && member.Port == port).ToList();
        return there.Count > 0 && there.All(member => !member.IsPresent);
    }

    /// <summary>
    /// The name under which a replica is shown: the member's own, with a suffix if another replica has or had the same name.
    /// </summary>
    public string NameOf(ReplicaId replica) => _names.TryGetValue(replica, out var name) ? name : replica.ToString();

    /// <summary><see cref="NameOf"/> as a delegate that is allocated only once.</summary>
    public Func<ReplicaId, string> Names { get; }

    /// <summary><see cref="DataCenterOf(RingMember)"/> as a delegate that is allocated only once.</summary>
    public Func<RingMember, string> DataCenterOfMember { get; }

    /// <summary>Orders the entries of vectors by the names of their replicas, then by dot epoch.</summary>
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
        for (var step = 1; step < _owners.Length && seen.Count < _members.Count; step++)
        {
            foreach (var member in _owners[(partition + step) % _owners.Length])
            {
                if (member.IsPresent && seen.Add(member.ReplicaId)) walk.Add(member);
            }
        }

        return walk;
    }

    private static string UniqueName(RingMember member, ImmutableArray<RingMember> all) =>
        all.Count(other => other.Name == member.Name) == 1 ? member.Name : $"{member.Name}~{member.ReplicaId.ToString()[..6]}";

    private static void Validate(RingDocument document)
    {
        if (NodeFeatures.Obstacle(document) is { } obstacle) throw new InvalidDataException(obstacle);
        var partitions = document.Partitions.Length;
        if (partitions == 0 || !BitOperations.IsPow2(partitions))
            throw new InvalidDataException($"The ring has {partitions} partitions, which is not a power of two.");
        if (document.PartitionsWanted != 0 && (!BitOperations.IsPow2(document.PartitionsWanted) || document.PartitionsWanted >= partitions))
            throw new InvalidDataException($"A ring of {partitions} partitions cannot become one of {document.PartitionsWanted}.");
        foreach (var partition in document.Partitions)
        {
            if (partition.Next.IsEmpty != (partition.Phase == MovePhase.None) || !Enum.IsDefined(partition.Phase))
                throw new InvalidDataException($"A partition is in the phase {partition.Phase} of a move to {string.Join(',', partition.Next)}.");
            if (partition.Holders.Any(place => place < 0 || place >= document.Members.Length))
                throw new InvalidDataException($"A partition has an owner outside the list of {document.Members.Length} members.");
            if (!partition.Survivors.IsEmpty && partition.Phase != MovePhase.Pending)
                throw new InvalidDataException("A partition lists survivors of a recovery, but has no pending move.");
            if (partition.Owners.IsEmpty || partition.Owners.Distinct().Count() != partition.Owners.Length)
                throw new InvalidDataException($"A partition has the owners {string.Join(',', partition.Owners)}, not distinct ones.");
            // The list of owners before a move may have another length, because N has changed or some of them are lost.
            Validate(document, partition.Target);
        }
    }

    private static void Validate(RingDocument document, ImmutableArray<int> owners)
    {
        // With this feature, the lists decide how many owners there are, whatever the document's N.
        if (document.Features.Contains(NodeFeature.WantedReplicas) && !owners.IsEmpty && owners.Distinct().Count() == owners.Length) return;
        if (owners.Length != document.Replicas || owners.Distinct().Count() != owners.Length)
            throw new InvalidDataException($"A partition has the owners {string.Join(',', owners)}, not {document.Replicas} distinct ones.");
        foreach (var dataCenter in document.DataCenters)
        {
            var count = owners.Count(place => document.Members[place].DataCenter == dataCenter.Name);
            if (count != dataCenter.Replicas)
                throw new InvalidDataException($"A partition has {count} owners in data centre {dataCenter.Name}, not {dataCenter.Replicas}.");
        }
    }

    /// <summary>Compares lists of places by content.</summary>
    private sealed class PlacesComparer : IEqualityComparer<ImmutableArray<int>>
    {
        public static PlacesComparer Instance { get; } = new();

        public bool Equals(ImmutableArray<int> left, ImmutableArray<int> right) => left.AsSpan().SequenceEqual(right.AsSpan());

        public int GetHashCode(ImmutableArray<int> places) => (int)XxHash3.HashToUInt64(MemoryMarshal.AsBytes(places.AsSpan()));
    }
}
