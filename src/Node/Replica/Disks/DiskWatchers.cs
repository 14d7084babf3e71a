using System.Collections.Frozen;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The members that get all of a node's reports of disk progress, and can therefore recognize an outdated copy of its disk. Immutable.
/// </summary>
/// <remarks>
/// <para>In a small data center, these are all members. In a large one, they are the next few in replica ID order, taken from its racks in
/// turn, so that most of them survive the loss of a rack, and a change of members replaces few. The node's neighbors in the failure
/// detector are watchers too, because only their lanes witness the exit of an idle node.</para>
/// <para>The other members get a report only now and then. Their confirmations therefore count only once more than half of their data
/// center's watchers have confirmed the disk (<see cref="IdentityCheck"/>).</para>
/// </remarks>
internal sealed class DiskWatchers
{
    private const int PerDataCenter = 9;

    private readonly FrozenSet<ReplicaId> _watchers;

    /// <summary>The other members of each data center.</summary>
    private readonly List<List<ReplicaId>> _dataCenters;

    public DiskWatchers(Ring ring, ReplicaId self)
    {
        var circle = ring.Members.Where(member => member.ReplicaId != self)
            .OrderBy(member => member.ReplicaId < self).ThenBy(member => member.ReplicaId).ToList();
        var dataCenters = circle.GroupBy(member => ring.DataCenterOf(member)).ToList();
        var neighbors = circle.Take(1).Concat(circle.TakeLast(1));
        _watchers = dataCenters.SelectMany(Choose).Concat(neighbors).Select(member => member.ReplicaId).ToFrozenSet();
        _dataCenters = [.. dataCenters.Select(members => members.Select(member => member.ReplicaId).ToList())];
    }

    public bool Contains(ReplicaId member) => _watchers.Contains(member);

    /// <summary>How many of these confirmations of the disk count toward a majority.</summary>
    public int CountValid(IReadOnlySet<ReplicaId> confirmedBy)
    {
        var count = 0;
        foreach (var members in _dataCenters)
        {
            var watchers = members.FindAll(Contains);
            var confirmed = watchers.Count(confirmedBy.Contains);
            count += confirmed > watchers.Count / 2 ? members.Count(confirmedBy.Contains) : confirmed;
        }

        return count;
    }

    private static IEnumerable<RingMember> Choose(IEnumerable<RingMember> members) => members.GroupBy(member => member.Rack)
        .SelectMany(rack => rack.Index()).OrderBy(member => member.Index).Select(member => member.Item).Take(PerDataCenter);
}
