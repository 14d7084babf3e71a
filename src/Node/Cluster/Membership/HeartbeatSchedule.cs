using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Chooses the members that get a heartbeat in each interval, so that a healthy node sends the same number in a cluster of any size. Not
/// thread-safe.
/// </summary>
/// <remarks>
/// <para>The members form a circle in replica ID order. A node watches its <b>neighbors</b>: the members on each side of it, up to the
/// first one that it does not suspect. So every member has two observers, which are the two witnesses that a verdict needs. As in Rapid
/// (Suresh et al., 2018), the observers are fixed and alert all members directly: a node that starts to suspect a neighbor probes every
/// member. That delivers the suspicion with retries, and also reveals how far a rack failure or a network partition extends.</para>
/// <para>A node also probes the members in turn, as in SWIM (Das et al., 2002). This finds broken Akka connections between nodes that are
/// not neighbors, and spreads suspicions that an alert has missed.</para>
/// <para>A member that has long been silent is <b>dormant</b>, except for its neighbors: it gets only an occasional heartbeat until any
/// message arrives from it.</para>
/// <para>The nodes need not agree on the circle, because a member replies to the heartbeats of any node that it does not watch.</para>
/// </remarks>
internal sealed class HeartbeatSchedule(ReplicaId self, LivenessSettings settings)
{
    /// <summary>One member is probed in turn every this many ticks.</summary>
    private const int TicksPerProbe = 4;

    private const int TicksPerDormantHeartbeat = 8;

    /// <summary>The downtime after which a member is dormant, in units of the time that a suspicion needs.</summary>
    private const int DormantAfterSuspicions = 5;

    // The other members, starting with this node's successor.
    private (ReplicaId Replica, PeerEvidence Evidence)[] _circle = [];

    // The suspected neighbors that all members have been told about.
    private readonly HashSet<ReplicaId> _announced = [];
    private long _ticks;

    /// <summary>Sets the other members.</summary>
    public void Use(IReadOnlyDictionary<ReplicaId, PeerEvidence> peers)
    {
        _circle = [.. peers.OrderBy(peer => peer.Key < self).ThenBy(peer => peer.Key).Select(peer => (peer.Key, peer.Value))];
        _announced.IntersectWith(peers.Keys);
    }

    /// <summary>Probes every member at the next tick.</summary>
    public void ProbeAll()
    {
        foreach (var (_, evidence) in _circle) evidence.Monitor.RequestProbe();
    }

    /// <summary>Returns the members that get a heartbeat now. Call it once per interval, after the suspicions have been updated.</summary>
    public IReadOnlyList<ReplicaId> Tick(long now)
    {
        if (_circle.Length == 0) return [];
        var (successor, predecessor) = (0, _circle.Length - 1);
        while (successor < predecessor && _circle[successor].Evidence.IsSuspected) successor++;
        while (predecessor > successor && _circle[predecessor].Evidence.IsSuspected) predecessor--;
        bool IsNeighbor(int index) => index <= successor || index >= predecessor;

        var (hasNews, hasSuspicions) = (false, false);
        for (var index = 0; index < _circle.Length; index++)
        {
            var (replica, evidence) = _circle[index];
            hasSuspicions |= evidence.IsSuspected || evidence.SuspectsThisNode;
            if (evidence.IsSuspected) hasNews |= IsNeighbor(index) && _announced.Add(replica);
            else if (_announced.Count > 0) _announced.Remove(replica);
        }

        if (hasNews) ProbeAll();
        if (++_ticks % TicksPerProbe == 0) _circle[_ticks / TicksPerProbe % _circle.Length].Evidence.Monitor.RequestProbe();

        var isFullMesh = _circle.Length < settings.FullMeshLimit;
        var recipients = new List<ReplicaId>();
        for (var index = 0; index < _circle.Length; index++)
        {
            var (replica, evidence) = _circle[index];
            var isWatched = isFullMesh || IsNeighbor(index) || evidence.NeedsWatching;
            // Only heartbeats carry suspicions and their refutations.
            evidence.Monitor.Tick(isWatched, mayUseLane: !hasSuspicions && !evidence.NeedsWatching, evidence.RespondedAt, now);
            var hasLongBeenSilent = evidence.DowntimeAt(now) > DormantAfterSuspicions * settings.SuspectAfter;
            evidence.IsDormant = hasLongBeenSilent && !isFullMesh && !IsNeighbor(index);
            var hasTurn = !evidence.IsDormant || (_ticks + index) % TicksPerDormantHeartbeat == 0;
            if (evidence.Monitor.IsHeartbeatDue && hasTurn) recipients.Add(replica);
        }

        return recipients;
    }
}
