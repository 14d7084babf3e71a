using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>The lines about data centers in <c>status</c> and <c>cluster plan</c>, as plain text.</summary>
internal static class DataCenterText
{
    public static IEnumerable<string> Lags(ClusterStatus status)
    {
        var local = status.Members.FirstOrDefault(member => member.IsSelf)?.DataCenter;
        foreach (var remote in status.DataCenters ?? [])
        {
            if (remote is not { InboundLagSeconds: { } inbound, OutboundLagSeconds: { } outbound }) continue;
            if (remote.IsLagMeasured == false)
            {
                yield return $"Replication lag: unknown, because {remote.Name} has not reported since this node started";
                continue;
            }

            yield return $"Replication lag: up to {Units.Seconds(Math.Ceiling(inbound))} from {remote.Name} to {local}, "
                + $"and {Units.Seconds(Math.Ceiling(outbound))} from {local} to {remote.Name}";
        }
    }

    public static string Loss(DataCenterLossInfo loss)
    {
        List<string> stopped = [];
        if (loss.StopsOrdinaryKeys) stopped.Add("ordinary keys");
        if (loss.StopsStrongKeys) stopped.Add("strong keys");
        if (loss.StopsRingChanges) stopped.AddRange(["ring changes", "user changes"]);
        return stopped.Count == 0
            ? $"Losing only {loss.Name} leaves all keys, ring changes and user changes available"
            : $"Losing {loss.Name} stops {Phrases.List(stopped)}";
    }
}
