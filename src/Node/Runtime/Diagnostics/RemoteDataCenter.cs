namespace AkkaKv.Node;

/// <summary>Another data center, as this node sees it.</summary>
/// <param name="Name">Its name.</param>
/// <param name="IsReachable">False if this node reaches none of its members.</param>
/// <param name="Lag">The replication lag in both directions.</param>
internal sealed record RemoteDataCenter(string Name, bool IsReachable, DataCenterLag Lag)
{
    public static IEnumerable<RemoteDataCenter> AllOf(NodeParts node)
    {
        if (node.Context.Ring is not { } ring) yield break;
        foreach (var name in ring.DataCenters)
        {
            if (node.Peers.Lag.LagOf(name) is not { } lag) continue;
            var isReachable = ring.Members.Any(member => member.DataCenter == name && node.Peers.IsReachable(member.ReplicaId));
            yield return new RemoteDataCenter(name, isReachable, lag);
        }
    }
}
