using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The number of acknowledgments that a group of owners must give.</summary>
/// <param name="DataCenter">The data center of the owners; empty if the group spans all data centers, or the ring has only one.</param>
/// <param name="Owners">The owners that count.</param>
/// <param name="Required">How many of them must respond. If this exceeds the number of owners, the group can never be met.</param>
internal sealed record QuorumGroup(string DataCenter, ImmutableArray<ReplicaId> Owners, int Required)
{
    /// <summary>How many of the owners satisfy a condition.</summary>
    public int Count(Func<ReplicaId, bool> condition)
    {
        // This runs for every write, and LINQ would allocate an enumerator.
        var count = 0;
        foreach (var owner in Owners) count += condition(owner) ? 1 : 0;
        return count;
    }

    /// <summary>True if a response from a fallback node in the given data center counts toward this group.</summary>
    public bool TakesFallbackOf(string dataCenter) => DataCenter.Length == 0 || DataCenter == dataCenter;
}

/// <summary>The number of a group's owners that satisfy some condition.</summary>
/// <param name="Group">The group.</param>
/// <param name="Count">How many of its owners satisfy the condition.</param>
internal readonly record struct GroupCount(QuorumGroup Group, int Count)
{
    /// <summary>How many more are required; negative if there are more than enough.</summary>
    public int Shortfall => Group.Required - Count;
}

/// <summary>
/// What a consistency level requires of a key's owners: a number of responses from each of one or more groups. All groups must be met. A
/// node counts once in every group that it belongs to.
/// </summary>
/// <remarks>
/// <para>A number, <c>one</c>, <c>local-quorum</c> and the default use one group: the owners in the coordinator's data center.
/// <c>quorum</c> and <c>all</c> use one group of all owners. <c>each-quorum</c> uses one group per data center. If the coordinator's data
/// center has no owners yet, the owners in all other data centers count instead.</para>
/// <para>The default is the ring's W or R. If the length of a partition's owner list differs from N, <see cref="DefaultQuorums"/> scales
/// them so that W + R > N still holds.</para>
/// <para>While a partition is moving, a write must meet the requirement for both the old and the new owners, so it has twice as many
/// groups. A read uses only the owners that serve reads. While the replica count is changing, a number that only the longer list can meet
/// requires all owners in the shorter one.</para>
/// <para>While a <see cref="LocalRebuild"/> reconciles, groups within a data center use only the new owners, which include all surviving
/// old ones. A cluster-wide read uses only those survivors.</para>
/// </remarks>
internal sealed record QuorumRequirement(Consistency Level, ImmutableArray<QuorumGroup> Groups)
{
    /// <summary>False if a group requires more responses than it has owners.</summary>
    public bool CanBeMet { get; } = Groups.All(group => group.Required <= group.Owners.Length);

    /// <summary>The requirement of a consistency level for a partition.</summary>
    /// <param name="ring">The ring.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="level">The consistency level.</param>
    /// <param name="byDefault">The ring's W or R, for requests that do not name a level.</param>
    /// <param name="localDataCenter">The coordinator's data center (<see cref="Ring.DataCenterOf(ReplicaId)"/>).</param>
    /// <param name="isWrite">True for a write: during a move it needs a quorum of the old and of the new owners.</param>
    public static QuorumRequirement Of(
        Ring ring, int partition, Consistency level, int byDefault, string localDataCenter, bool isWrite = false)
    {
        var entry = ring.PartitionAt(partition);
        if (LocalRebuild.IsReconciling(ring.Document, entry))
        {
            var current = Groups(ring.OwnersOf(partition));
            if (current is not [{ DataCenter: "" } clusterWide]) return new QuorumRequirement(level, current);
            if (!isWrite) return new QuorumRequirement(level, [OfSurvivors(ring, entry, clusterWide)]);
        }

        if (!isWrite || entry.Phase == MovePhase.None) return new QuorumRequirement(level, Groups(ring.OwnersOf(partition)));
        var old = ring.MembersAt(entry.Owners);
        if (entry.Phase == MovePhase.Moved && StrongOwners.NeedsRecovery(ring.Document, entry))
        {
            // Only strong keys keep this move open. Old owners receive ordinary writes so that they can serve reads under an older ring,
            // which lost owners cannot do.
            old = old.RemoveAll(owner => !owner.IsPresent);
            if (old.Length < ring.Document.ReadQuorum) return new QuorumRequirement(level, Groups(ring.OwnersOf(partition)));
        }

        var groups = Groups(old).AddRange(Groups(ring.MembersAt(entry.Next)));
        var isShorter = groups.Any(group => group.Required > group.Owners.Length)
            && groups.Any(group => group.Required <= group.Owners.Length);
        return new QuorumRequirement(level, isShorter
            ? [.. groups.Select(group => group with { Required = Math.Min(group.Required, group.Owners.Length) })]
            : groups);

        ImmutableArray<QuorumGroup> Groups(ImmutableArray<RingMember> owners)
        {
            return level switch
            {
                _ when level == Consistency.Quorum => [Of("", owners, Majority)],
                _ when level == Consistency.All => [Of("", owners, count => count)],
                _ when level == Consistency.EachQuorum =>
                    [.. ring.DataCenters.Select(name => Of(name, ring.In(owners, name), Majority)).Where(group => !group.Owners.IsEmpty)],
                _ when level == Consistency.LocalQuorum => [Local(Majority)],
                _ when level == Consistency.Default => [Local(count => ring.Quorums.Of(byDefault, count))],
                _ => [Local(_ => level.Code)],
            };

            QuorumGroup Local(Func<int, int> required) =>
                ring.In(owners, localDataCenter) is { IsEmpty: false } here
                    ? Of(localDataCenter, here, required)
                    : Of("", owners, required);
        }
    }

    /// <summary>
    /// What strong keys require: a majority of the owners. A move adds a majority of the new owners, and a recovery adds all survivors.
    /// </summary>
    public static QuorumRequirement OfStrongKeys(Ring ring, int partition)
    {
        var entry = ring.PartitionAt(partition);
        QuorumGroup[] groups =
        [
            Of("", ring.MembersAt(entry.Owners), Majority),
            Of("", ring.MembersAt(entry.Next), Majority),
            Of("", ring.MembersAt(entry.Survivors).RemoveAll(survivor => !survivor.IsPresent), count => count),
        ];
        return new QuorumRequirement(Consistency.Quorum, [.. groups.Where(group => !group.Owners.IsEmpty)]);
    }

    /// <summary>The group that is furthest from its quorum, given a function that counts each group's responses.</summary>
    public GroupCount Weakest(Func<QuorumGroup, int> count)
    {
        var weakest = new GroupCount(Groups[0], count(Groups[0]));
        for (var i = 1; i < Groups.Length; i++)
        {
            if (new GroupCount(Groups[i], count(Groups[i])) is var next && next.Shortfall > weakest.Shortfall) weakest = next;
        }

        return weakest;
    }

    /// <summary>The error to return if too few owners of a group can be reached; null if every group can be met.</summary>
    /// <param name="isReachable">Whether an owner can be reached.</param>
    public NotEnoughReplicas? Unreachable(Func<ReplicaId, bool> isReachable)
    {
        var weakest = Weakest(group => group.Count(isReachable));
        return weakest.Shortfall > 0 ? NotEnough(weakest) : null;
    }

    /// <summary>The error for a group that has too few responses and none outstanding.</summary>
    public NotEnoughReplicas NotEnough(GroupCount weakest) =>
        new(weakest.Group.Required, weakest.Count) { Level = Level, DataCenter = weakest.Group.DataCenter };

    /// <summary>The error for a group that had too few responses at the deadline.</summary>
    public RequestTimeout TimedOut(GroupCount weakest) =>
        new(weakest.Count, weakest.Group.Required) { Level = Level, DataCenter = weakest.Group.DataCenter };

    /// <summary>Restricts a group of the new owners to those that are old owners too. If they are too few, all must respond.</summary>
    private static QuorumGroup OfSurvivors(Ring ring, Partition entry, QuorumGroup group)
    {
        var survivors = ring.MembersAt(entry.Owners).RemoveAll(owner => !owner.IsPresent);
        if (survivors.Length >= group.Required) return Of("", survivors, _ => group.Required);
        return group with { Required = Math.Max(group.Required, group.Count(owner => ring.MemberOf(owner) is not null)) };
    }

    private static int Majority(int count) => count / 2 + 1;

    private static QuorumGroup Of(string dataCenter, ImmutableArray<RingMember> owners, Func<int, int> required) =>
        new(dataCenter, [.. owners.Select(owner => owner.ReplicaId)], required(owners.Length));
}
