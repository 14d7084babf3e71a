using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// What a consistency level requires of all partitions together, arranged by node. Keys that are adjacent in byte order are spread over
/// the whole ring, so every page of a listing needs a read quorum in every partition.
/// </summary>
internal sealed class IndexQuorums
{
    private readonly Dictionary<ReplicaId, List<int>> _groupsOf = [];

    public IndexQuorums(Ring ring, Consistency level, ReplicaId self)
    {
        (Ring, Level) = (ring, level);
        var groups = ImmutableArray.CreateBuilder<PartitionGroup>(ring.Document.Partitions.Length);
        var localDataCenter = ring.DataCenterOf(self);
        for (var partition = 0; partition < ring.Document.Partitions.Length; partition++)
        {
            var requirement = ring.RequirementOf(partition, level, ring.Document.ReadQuorum, localDataCenter);
            foreach (var group in requirement.Groups)
            {
                foreach (var owner in group.Owners)
                {
                    if (!_groupsOf.TryGetValue(owner, out var positions)) _groupsOf.Add(owner, positions = []);
                    positions.Add(groups.Count);
                }

                groups.Add(new PartitionGroup(partition, requirement, group));
            }
        }

        Groups = groups.DrainToImmutable();
    }

    /// <summary>One group of a partition's requirement.</summary>
    public readonly record struct PartitionGroup(int Partition, QuorumRequirement Requirement, QuorumGroup Group);

    public Ring Ring { get; }

    public Consistency Level { get; }

    public ImmutableArray<PartitionGroup> Groups { get; }

    /// <summary>The nodes that count toward at least one group.</summary>
    public IEnumerable<ReplicaId> Nodes => _groupsOf.Keys;

    /// <summary>The positions in <see cref="Groups"/> toward which a node counts.</summary>
    public IReadOnlyList<int> GroupsOf(ReplicaId node) => _groupsOf[node];

    /// <summary>True if every group in which these nodes count has a quorum of other owners.</summary>
    public bool CanBeMetWithout(IReadOnlySet<ReplicaId> nodes) => nodes.Where(_groupsOf.ContainsKey)
        .SelectMany(GroupsOf)
        .Select(position => Groups[position].Group)
        .All(group => group.Count(owner => !nodes.Contains(owner)) >= group.Required);
}
