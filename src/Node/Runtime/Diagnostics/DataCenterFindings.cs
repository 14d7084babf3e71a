using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reports data centers that are unreachable or lagging.</summary>
internal static class DataCenterFindings
{
    public static readonly TimeSpan LagThreshold = TimeSpan.FromSeconds(30);

    public static IEnumerable<Finding> Outages(ClusterView view) =>
        view.DataCenters.Where(remote => !remote.IsReachable).Select(remote => Outage(view, remote.Name));

    public static IEnumerable<Finding> Lags(ClusterView view) => view.DataCenters.Where(IsLagging).Select(remote => Lag(view, remote));

    /// <summary>The absent members that no outage of a whole data center accounts for.</summary>
    public static IEnumerable<AbsentMember> OtherAbsentMembers(ClusterView view) => view.Absent.ExceptBy(
        view.DataCenters.Where(remote => !remote.IsReachable).SelectMany(remote => MembersIn(view, remote.Name)), member => member.Name);

    private static Finding Outage(ClusterView view, string name)
    {
        var members = MembersIn(view, name);
        var hasMajority = 2 * view.Absent.Length < view.Ring.Members.Count();
        var what = $"Data center {name} is down or cut off: {view.Name} cannot reach {Phrases.List(members)}."
            + (hasMajority ? "" : " Without a majority of members, the ring and the users cannot be changed.");
        // Recovery must name the members of every lost data center.
        var lost = view.DataCenters.Where(remote => !remote.IsReachable).SelectMany(remote => MembersIn(view, remote.Name));
        var removal = hasMajority
            ? $"stage 'akkakv cluster remove NODE' for each and 'akkakv cluster replicas {Findings.Quoted(name)}=0', then plan and commit."
            : $"run 'akkakv cluster recover {string.Join(' ', lost.Select(member => $"--lost {Findings.Quoted(member)}"))}', "
                + "which cannot be undone.";
        return new Finding(
            "data-center-down", name, what,
            "Restore the network or restart its nodes; they catch up automatically. "
            + $"Only if it is permanently lost, make sure that its nodes are stopped, and {removal}")
        {
            Since = view.Absent.Where(member => members.Contains(member.Name)).Max(member => member.Since),
        };
    }

    private static bool IsLagging(RemoteDataCenter remote) =>
        remote.IsReachable && (remote.Lag.Inbound >= LagThreshold || remote.Lag.Outbound >= LagThreshold);

    private static Finding Lag(ClusterView view, RemoteDataCenter remote) => new(
        "data-center-lag", remote.Name,
        FormattableString.Invariant($"The data center of {view.Name} is up to {remote.Lag.Inbound.TotalSeconds:0} s behind {remote.Name}, ")
        + FormattableString.Invariant($"and {remote.Name} is up to {remote.Lag.Outbound.TotalSeconds:0} s behind it."),
        "After an outage, wait for hinted handoff. If the hints on the sending nodes do not decrease, check the link's bandwidth.")
    {
        Command = "akkakv hints",
    };

    private static List<string> MembersIn(ClusterView view, string name) =>
        [.. view.Ring.Members.Where(member => member.DataCenter == name).Select(member => member.Name).Order(StringComparer.Ordinal)];
}
