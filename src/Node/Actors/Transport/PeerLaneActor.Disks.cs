using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <content>The check of the peer's disk, and the reaction to the peer's check of this node's disk.</content>
internal sealed partial class PeerLaneActor
{
    /// <summary>When the peer sent its latest message, by its wall clock.</summary>
    private long _peerSentAt;

    /// <summary>The start number of the peer's process whose end this node has witnessed; null if the lane just went silent.</summary>
    private ulong? _witnessedStart;

    /// <summary>
    /// A lane that breaks right after a message means that the peer's process has ended. A silent peer may still be writing behind a
    /// network partition. The send time counts, because a node that was paused receives old messages.
    /// </summary>
    private void NoteLaneEnd()
    {
        var age = Math.Max(_node.Clocks.PhysicalMilliseconds - _peerSentAt, Now - _lastHeard);
        _witnessedStart = WhyClosed is null && age < _node.Settings.LaneSilence.TotalMilliseconds ? _peerStarts : null;
    }

    private LaneHello Hello(ulong session) => new(
        _node.Ring?.Document.ClusterId ?? Guid.Empty, _node.Self, _node.Settings.Name, session, RingEpoch, _disk.Directory.Starts)
    {
        PhysicalMilliseconds = _node.Clocks.PhysicalMilliseconds,
        Stores = _disk.Progress,
        Process = _disk.Process,
        LanePort = _peers.Addresses.LanePortOf(_node.Self),
        Features = NodeFeatures.Own,
    };

    /// <summary>Whether the peer must be refused because of its disk or its replica id.</summary>
    private LaneVerdict VerdictOn(LaneHello hello, out string why)
    {
        if (IsRemoved)
        {
            why = $"the ring of epoch {RingEpoch} has removed the replica {_peer.ReplicaId}, which is never let in again";
            return LaneVerdict.Removed;
        }

        var verdict = _peers.Memories.Judge(hello, out why);
        if (verdict == LaneVerdict.Repeated && IsAliveElsewhere(hello)) return LaneVerdict.Copied;
        if (verdict != LaneVerdict.None) return HasMajorityWithoutPeer() ? verdict : LaneVerdict.Doubtful;

        // A node that was started again at another address is let in once its old process is silent. If both stay alive, one runs on a copy.
        if (!IsAliveElsewhere(hello)) return LaneVerdict.None;
        why = $"another process with its replica id is alive at {_remote.Path.Address}";
        return LaneVerdict.Occupied;
    }

    /// <summary>
    /// True if the hello comes from a second process with the peer's replica id, while the lane to the first one is open. Two processes at one
    /// address do not count: the first must have ended, even if this node has not noticed.
    /// </summary>
    private bool IsAliveElsewhere(LaneHello hello) =>
        hello.Process != _peerProcess && _peerProcess != 0 && Sender.Path.Address != _remote.Path.Address
        && _lane.Outbox.IsOpen && Now - _lastHeard <= _node.Settings.LaneSilence.TotalMilliseconds;

    /// <summary>
    /// True if this node reaches a majority of the ring without the peer. Only then may it take the peer's disk out of service. If a whole cluster is
    /// restored from backups of different moments, its nodes would otherwise take each other out of service; there an operator must decide.
    /// </summary>
    private bool HasMajorityWithoutPeer()
    {
        var members = _node.Ring!.Members.Select(member => member.ReplicaId).ToList();
        return 2 * members.Count(member => member != _peer.ReplicaId && _peers.IsReachable(member)) > members.Count;
    }

    private void OnVerdict(LaneRefused refused)
    {
        switch (refused.Verdict)
        {
            case LaneVerdict.Outdated or LaneVerdict.Removed:
                _life.Retire($"{_peer.Name} says: {refused.Reason}", refused.Verdict == LaneVerdict.Outdated || !_disk.Identity.IsConfirmed);
                break;
            case LaneVerdict.Repeated:
                if (_disk.Identity.IsOutlived(_peer.ReplicaId, $"{_peer.Name} says: {refused.Reason}"))
                    _life.Retire($"more than half of its peers say, like {_peer.Name}: {refused.Reason}, and that process is gone");
                break;
            case LaneVerdict.Copied:
                RefuseAsCopy(refused.Reason);
                break;
            case LaneVerdict.Doubtful:
                _disk.Identity.Doubted(_peer.ReplicaId, $"{_peer.Name} says: {refused.Reason}");
                break;
            case LaneVerdict.Occupied:
                _disk.Identity.Doubted(_peer.ReplicaId, $"{_peer.Name} says: {refused.Reason}");
                // If the other process were this node's previous one, it would be silent by now. So it runs on a copy of the directory.
                _occupiedSince ??= Now;
                if (Now - _occupiedSince > 2 * _node.Settings.LaneSilence.TotalMilliseconds) RefuseAsCopy(refused.Reason);
                break;
        }
    }

    /// <summary>Stops this node and leaves its directory as it is, because it may be the original and the other node's the copy.</summary>
    private void RefuseAsCopy(string reason) => _life.Refuse(
        $"Two nodes run on copies of one data directory ({_peer.Name} says: {reason}), so this one stops. Give it a name of its own, and an " +
        $"empty directory instead of {_node.Settings.DataDirectory}.");
}
