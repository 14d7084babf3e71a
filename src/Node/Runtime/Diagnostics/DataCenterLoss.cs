using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Determines what the loss of each data center would stop, once a ring's moves are done and with all other members up.</summary>
internal static class DataCenterLoss
{
    /// <summary>Null if the ring has only one data center.</summary>
    public static IReadOnlyList<DataCenterLossInfo>? Of(RingDocument ring)
    {
        if (ring.DataCenters.IsEmpty) return null;
        var voters = ring.Members.Where(member => member.IsPresent && member.State != RingMemberState.Leaving).ToList();
        var names = voters.Select(member => member.DataCenter).Distinct().Order(StringComparer.Ordinal).ToList();
        return names.Count < 2 ? null : [.. names.Select(name => Of(ring, voters, name))];
    }

    private static DataCenterLossInfo Of(RingDocument ring, List<RingMember> voters, string name)
    {
        var replicas = RingCopies.Possible(ring);
        var surviving = replicas.Where(other => other.Name != name).Sum(other => other.Replicas);
        return new DataCenterLossInfo
        {
            Name = name,
            StopsOrdinaryKeys = surviving == 0,
            StopsStrongKeys = 2 * surviving <= replicas.Sum(dataCenter => dataCenter.Replicas),
            StopsRingChanges = 2 * voters.Count(member => member.DataCenter != name) <= voters.Count,
        };
    }
}
