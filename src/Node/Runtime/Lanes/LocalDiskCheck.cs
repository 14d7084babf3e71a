using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Acts on one peer's verdict about this node's disk (<see cref="PeerDiskCheck"/>). A welcome counts toward confirming the disk
/// (<see cref="IdentityCheck"/>). A rejection may retire the data directory or stop the node.
/// </summary>
internal sealed class LocalDiskCheck(NodeContext node, NodeDisk disk, NodeLifecycle life, LanePeer peer)
{
    /// <summary>When the peer first rejected this node because another process has its replica ID; null after a welcome.</summary>
    private long? _occupiedSince;
    private bool _isRetiring;

    public void OnWelcome(LaneWelcome welcome)
    {
        _occupiedSince = null;
        disk.Identity.Confirmed(peer.ReplicaId, welcome.HasWitnessedRestart);
        life.CheckIdentity();
    }

    public void OnRefused(LaneRefused refused)
    {
        var report = $"{peer.Name} reports: {refused.Reason}";
        switch (refused.Verdict)
        {
            case LaneVerdict.Outdated or LaneVerdict.Removed:
                Retire(report, refused.Verdict == LaneVerdict.Outdated || !disk.Identity.IsConfirmed);
                break;
            case LaneVerdict.Repeated:
                if (disk.Identity.IsOutlived(peer.ReplicaId, report))
                    Retire($"a majority of its peers, including {peer.Name}, report: {refused.Reason}, and that process is gone");
                break;
            case LaneVerdict.Copied:
                StopAsCopy(report);
                break;
            case LaneVerdict.Doubtful:
                disk.Identity.Doubted(peer.ReplicaId, report);
                break;
            case LaneVerdict.Occupied:
                disk.Identity.Doubted(peer.ReplicaId, report);
                // This node's previous process would be silent by now, so the other process must be running on a copy of the directory.
                var now = Monotonic.Milliseconds(node.Time);
                _occupiedSince ??= now;
                if (now - _occupiedSince > 2 * node.Settings.LaneSilence.TotalMilliseconds) StopAsCopy(report);
                break;
        }
    }

    public void OnTick()
    {
        if (!disk.Identity.IsConfirmed) life.CheckIdentity();
    }

    private void Retire(string why, bool startsAgain = true)
    {
        // The objection keeps other peers and the timeout from confirming the disk while it is being marked as retired.
        disk.Identity.Doubted(peer.ReplicaId, why);
        if (!_isRetiring) _ = disk.Metadata.RunAsync(() => life.Retire(why, startsAgain));
        _isRetiring = true;
    }

    /// <summary>Stops this node but leaves its directory untouched, because it may be the original.</summary>
    private void StopAsCopy(string report) => life.Refuse(
        $"Two nodes are running on copies of one data directory ({report}), so this node is stopping. Give it a unique name and an " +
        $"empty directory instead of {node.Settings.DataDirectory}.");
}
