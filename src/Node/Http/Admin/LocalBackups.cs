using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The parameters and checks that the backup routes add for a <see cref="LocalExport"/>.</summary>
internal static class LocalBackups
{
    public static ApiParameter DataCenter => new("dataCenter", "For a local backup, the data center that the metadata has named.");

    public static ApiParameter Mode => new("mode", "For a local backup, the mode that the metadata has named, or unconfirmed.");

    public static ApiParameter Since => new("since", "In the mode isolated, the backup's start as Unix time in milliseconds.");

    /// <summary>The backup that this node's data center can take by itself; null if there is no other.</summary>
    public static LocalBackupInfo? Describe(NodeParts node)
    {
        var (ring, peers) = (node.Context.Ring!, node.Peers);
        if (ring.DataCenters.Length < 2) return null;
        var plan = LocalExport.Plan(
            ring, ring.DataCenterOf(node.Context.Self), peers.IsReachable, peers.Liveness.Down,
            member => peers.Features.Has(member, NodeFeature.SecondCopies));
        // Only the other data centers could verify the disk.
        if (plan.Mode == LocalBackupModes.Isolated && ring.Conflicts.HasStrong && !node.Disk.Identity.IsVerified)
            plan = plan with { Mode = LocalBackupModes.Unconfirmed };
        return plan with { LagMs = (long?)peers.Lag.LongestInboundLag()?.TotalMilliseconds };
    }

    /// <summary>Returns null if the request belongs to a complete backup.</summary>
    public static LocalExport? ExportOf(HttpContext http, NodeParts node)
    {
        var (dataCenter, mode) = (http.Request.Query["dataCenter"].ToString(), http.Request.Query["mode"].ToString());
        if (dataCenter.Length == 0 && mode.Length == 0) return null;
        if (dataCenter.Length == 0 || mode is not (LocalBackupModes.Majority or LocalBackupModes.Isolated or LocalBackupModes.Unconfirmed))
            throw new BadHttpInput("A local backup needs 'dataCenter', and a 'mode' of majority, isolated or unconfirmed.");
        return dataCenter == node.Context.Ring!.DataCenterOf(node.Context.Self)
            ? new LocalExport(dataCenter, mode)
            : throw new ExportException($"{node.Context.Settings.Name} is not in data center {dataCenter}.");
    }

    /// <summary>An isolated backup has no snapshot, so nothing may have changed the local copies of strong keys since it began.</summary>
    /// <exception cref="ExportException">A remote member has been in contact with this data center.</exception>
    public static void CheckIsolation(HttpContext http, NodeParts node, LocalExport local)
    {
        if (local.Mode != LocalBackupModes.Isolated) return;
        if (!long.TryParse(http.Request.Query["since"].ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out var since))
            throw new BadHttpInput("'since' must be Unix time in milliseconds.");
        var (ring, liveness, time) = (node.Context.Ring!, node.Peers.Liveness, node.Context.Time);
        var elapsed = time.GetUtcNow().ToUnixTimeMilliseconds() - since;
        var members = ring.Members.ToLookup(member => local.Skips(ring, member), member => member.ReplicaId);
        foreach (var remote in members[true])
        {
            var wasSilent = liveness.Downtimes.TryGetValue(remote, out var downtime) && downtime.TotalMilliseconds >= elapsed;
            if (!wasSilent || members[false].Any(peer => liveness.IsReachableFrom(peer, remote, Monotonic.Milliseconds(time))))
                throw ExportException.IsolationLost($"{ring.NameOf(remote)} may have changed strong keys during the backup.");
        }
    }
}
