using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The members that are short of disk space, as their heartbeats report. Thread-safe.</summary>
/// <param name="self">This node.</param>
internal sealed class MemberSpace(ReplicaId self)
{
    private ImmutableDictionary<ReplicaId, SpaceLevel> _short = [];

    public Func<ReplicaId, bool> IsReachable { get; set; } = _ => true;

    public bool IsAnyShort => !Volatile.Read(ref _short).IsEmpty;

    /// <summary>The level of this node.</summary>
    public SpaceLevel Own
    {
        get => IsAnyShort ? LevelOf(self) : SpaceLevel.Normal;
        set => Set(self, value);
    }

    public void Set(ReplicaId member, SpaceLevel level)
    {
        if (LevelOf(member) == level) return;
        ImmutableInterlocked.Update(ref _short, all => level == SpaceLevel.Normal ? all.Remove(member) : all.SetItem(member, level));
    }

    /// <summary>Forgets the peers that have left the ring.</summary>
    public void Retain(IEnumerable<ReplicaId> members) =>
        ImmutableInterlocked.Update(ref _short, all => all.RemoveRange(all.Keys.Except(members.Append(self))));

    public SpaceLevel LevelOf(ReplicaId member) => Volatile.Read(ref _short).GetValueOrDefault(member);

    /// <summary>The level of the fullest disk in the emptiest quorum.</summary>
    /// <remarks>Fallback nodes do not count, because the full owners would keep answering reads without the write.</remarks>
    public SpaceLevel LevelOf(QuorumRequirement requirement) => IsAnyShort ? requirement.Groups.Max(LevelOf) : SpaceLevel.Normal;

    /// <summary>The same for a strong key, whose majority must come from the reachable owners.</summary>
    public SpaceLevel LevelOfReachable(QuorumRequirement majority) =>
        majority.Groups.Max(group => LevelOf(group.Owners.Where(IsReachable), group.Required));

    /// <summary>The response to a write for which the owners have no space.</summary>
    public DiskFull Rejection(Ring ring, QuorumRequirement requirement)
    {
        var owners = requirement.Groups.SelectMany(group => group.Owners).Distinct().Where(owner => LevelOf(owner) != SpaceLevel.Normal);
        return new DiskFull(string.Join(", ", owners.Select(ring.NameOf).Order(StringComparer.Ordinal).DefaultIfEmpty("the replicas")));
    }

    private SpaceLevel LevelOf(QuorumGroup group) => LevelOf(group.Owners, group.Required);

    private SpaceLevel LevelOf(IEnumerable<ReplicaId> owners, int count) => owners.Select(LevelOf).Order().ElementAtOrDefault(count - 1);
}
