using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A node that a provider is told to run, but that is not in the ring.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Former">The latest member with that name; null if there was none.</param>
/// <param name="IsLast">True if it has the highest number in its group, so that the provider can stop it.</param>
/// <param name="PrecedesMember">True if a higher-numbered node of its group stays in the ring.</param>
internal sealed record OutsideNode(string Name, RingMember? Former, bool IsLast, bool PrecedesMember)
{
    /// <summary>True if it was started in order to join. Otherwise it has left or was lost, and has not been stopped since.</summary>
    public bool IsNew => Former is null or { IsStopped: true };

    /// <summary>A node that has left is restarted until the provider stops it. It joins again only if it cannot be stopped.</summary>
    public bool MayJoin => IsNew || PrecedesMember || Former is { State: RingMemberState.Lost };

    public bool MustStop => IsLast && Former is { State: RingMemberState.Removed, IsStopped: false };
}

/// <summary>Compares the ring with the nodes that the providers run. Pure.</summary>
/// <remarks>
/// The ring records whether a removed member's node has been stopped (<see cref="RingMember.IsStopped"/>). That tells a node that has just
/// left from one that was started again, by any autoscaler or by an operator.
/// </remarks>
internal sealed class Fleet(RingDocument ring, ImmutableArray<NodeGroup> groups)
{
    public ImmutableArray<OutsideNode> Outside { get; } = [.. groups.SelectMany(group => OutsideOf(ring, group))];

    /// <summary>The number of members in each group, without those that are leaving.</summary>
    public ImmutableArray<int> Sizes { get; } = [.. groups.Select(group => MembersOf(ring, group).Count())];

    /// <summary>The name of the highest-numbered node in each group.</summary>
    public ImmutableArray<string> LastNodes =>
        [.. groups.Where(group => group.Count > 0).Select(group => group.Names.Of(group.Count - 1))];

    /// <summary>The members whose nodes the providers no longer run.</summary>
    public IEnumerable<RingMember> StoppedMembers => ring.Members.Where(member => member.IsPresent && IsBeyondCount(member.Name));

    /// <summary>The former members whose nodes have been stopped, and which the ring does not yet mark as such.</summary>
    public IEnumerable<RingMember> UnrecordedStops => ring.Members.Where(member =>
        member is { State: RingMemberState.Removed, IsStopped: false } && IsBeyondCount(member.Name));

    /// <summary>The latest member with a name. Earlier ones have left the ring.</summary>
    public static RingMember? LatestOf(RingDocument ring, string name) => ring.Members.LastOrDefault(member => member.Name == name);

    /// <summary>The node counts after new nodes have been added to the groups with the fewest members.</summary>
    public ImmutableArray<int> CountsAfterAdding(int nodes)
    {
        var added = new int[groups.Length];
        for (var node = 0; node < nodes; node++)
            added[Enumerable.Range(0, groups.Length).MinBy(index => Sizes[index] + added[index])]++;
        return [.. groups.Select((group, index) => group.Count + added[index])];
    }

    /// <summary>The node counts after a spare has been added to a member's group, which is also its rack.</summary>
    public ImmutableArray<int> CountsWithSpareFor(string member) => groups.Any(group => group.Names.NumberOf(member) is not null)
        ? [.. groups.Select(group => group.Names.NumberOf(member) is null ? group.Count : group.Count + 1)]
        : CountsAfterAdding(1);

    /// <summary>The node counts after the highest-numbered nodes have been stopped, for as long as they are among the given ones.</summary>
    public ImmutableArray<int> CountsWithout(IReadOnlyCollection<string> names) =>
    [
        .. groups.Select(group =>
        {
            var count = group.Count;
            while (count > 0 && names.Contains(group.Names.Of(count - 1))) count--;
            return count;
        }),
    ];

    /// <summary>The members that leave when the cluster shrinks: the highest-numbered one of each of the largest groups.</summary>
    public ImmutableArray<string> NextToLeave() =>
    [
        .. groups.Where((_, index) => Sizes[index] > 0 && Sizes[index] == Sizes.Max())
            .Select(group => group.Names.Of(MembersOf(ring, group).Max())),
    ];

    private static IEnumerable<int> MembersOf(RingDocument ring, NodeGroup group) =>
        ring.Members.Where(member => member.TakesShare).Select(member => group.Names.NumberOf(member.Name)).OfType<int>();

    private static IEnumerable<OutsideNode> OutsideOf(RingDocument ring, NodeGroup group)
    {
        var lastMember = MembersOf(ring, group).DefaultIfEmpty(-1).Max();
        for (var number = 0; number < group.Count; number++)
        {
            var name = group.Names.Of(number);
            var latest = LatestOf(ring, name);
            if (latest is { IsPresent: true }) continue;
            yield return new OutsideNode(name, latest, number == group.Count - 1, number < lastMember);
        }
    }

    private bool IsBeyondCount(string name) => groups.Any(group => group.Names.NumberOf(name) >= group.Count);
}
