using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>How exposed a ring is to two simultaneous failures, once its moves are done.</summary>
/// <param name="MostPeers">The highest number of nodes in its own data center with which a node shares partitions.</param>
/// <param name="FatalShare">The share of the pairs of members whose failure would cost some partition its majority.</param>
internal readonly record struct PairRisk(int MostPeers, double FatalShare)
{
    public static PairRisk Of(RingDocument ring)
    {
        var members = Enumerable.Range(0, ring.Members.Length).Where(member => ring.Members[member].TakesShare).ToList();
        var lists = ring.Partitions.Select(partition => (IReadOnlyList<int>)partition.Target).ToList();
        var all = new SharedPartitions(ring.Members.Length, lists);
        var mostPeers = members.Select(member => all.PeersOf(member).Count(peer => AreNear(member, peer))).DefaultIfEmpty().Max();

        var fatalAlone = lists.Where(owners => FailuresSurvived(owners) == 0).SelectMany(owners => owners).ToHashSet();
        var fatalTogether = new SharedPartitions(ring.Members.Length, lists.Where(owners => FailuresSurvived(owners) == 1));
        var outcomes =
            from one in members
            from other in members
            where one < other
            select fatalAlone.Contains(one) || fatalAlone.Contains(other) || fatalTogether.Between(one, other) > 0 ? 1.0 : 0.0;
        return new PairRisk(mostPeers, outcomes.DefaultIfEmpty(1).Average());

        bool AreNear(int one, int other) => ring.DataCenters.IsEmpty || ring.Members[one].DataCenter == ring.Members[other].DataCenter;
    }

    private static int FailuresSurvived(IReadOnlyList<int> owners) => (owners.Count - 1) / 2;
}
