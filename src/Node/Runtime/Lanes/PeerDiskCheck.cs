using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Decides whether a peer must be rejected because its disk is outdated or a copy, or because its replica was removed from the ring
/// (<see cref="PeerProgressFile"/>). The peer acts on the verdict in its <see cref="LocalDiskCheck"/>.
/// </summary>
internal sealed class PeerDiskCheck(NodeContext node, PeerTable peers, LanePeer peer, PeerAddress address, LaneOutbox outbox)
{
    /// <summary>The start count of the peer process whose exit this node witnessed; null if the lane only went silent.</summary>
    private ulong? _witnessedStart;

    private long SilentMilliseconds => Monotonic.Milliseconds(node.Time) - peer.ReceivedAt;

    /// <summary>The reason for <see cref="LaneVerdict.Removed"/>.</summary>
    public static string RemovalOf(ReplicaId replica, Ring ring) =>
        $"replica {replica} was removed from the ring (epoch {ring.Epoch}) and can never rejoin";

    /// <summary>Returns the verdict on a hello, or <see cref="LaneVerdict.None"/> if the peer is accepted.</summary>
    public LaneVerdict Check(LaneHello hello, IActorRef sender, out string reason)
    {
        if (peer.IsRemovedFrom(node.Ring))
        {
            reason = RemovalOf(peer.ReplicaId, node.Ring!);
            return LaneVerdict.Removed;
        }

        var verdict = peers.Progress.Judge(hello, out reason);
        if (verdict == LaneVerdict.Repeated && IsAliveElsewhere(hello, sender)) return LaneVerdict.Copied;
        if (verdict != LaneVerdict.None) return HasMajorityWithoutPeer() ? verdict : LaneVerdict.Doubtful;

        // A node that restarted at another address is accepted once its old process is silent. If both stay alive, one runs on a copy.
        if (!IsAliveElsewhere(hello, sender)) return LaneVerdict.None;
        reason = $"another process with the same replica ID is running at {address.Remote}";
        return LaneVerdict.Occupied;
    }

    /// <summary>
    /// Records whether this node witnessed the peer's exit. A lane that breaks right after a message means that the process has exited,
    /// whereas a silent peer may still be writing behind a network partition. The send time also counts, because a node that was paused
    /// receives old messages.
    /// </summary>
    /// <param name="isDeliberate">True if this node closed the lane on purpose, which says nothing about the peer's process.</param>
    public void OnLaneLost(bool isDeliberate)
    {
        var age = Math.Max(node.Clocks.PhysicalMilliseconds - peer.SentAt, SilentMilliseconds);
        _witnessedStart = !isDeliberate && age < node.Settings.LaneSilence.TotalMilliseconds ? peer.Starts : null;
    }

    /// <summary>True if this node witnessed the exit of the process that ran immediately before the hello's sender.</summary>
    public bool HasWitnessedRestart(LaneHello hello) => hello.Starts == _witnessedStart + 1;

    /// <summary>
    /// True if the hello comes from a second process with the peer's replica ID while the lane to the first is open. Two processes at the
    /// same address do not count: the first must have exited, even if this node has not noticed yet. An idle lane counts as alive until
    /// it has sent a heartbeat and timed out.
    /// </summary>
    private bool IsAliveElsewhere(LaneHello hello, IActorRef sender) =>
        hello.Process != peer.Process && peer.Process != 0 && sender.Path.Address != address.Remote
        && outbox.IsOpen
        && peer.Activity.SilentFor(peer.ReceivedAt, Monotonic.Milliseconds(node.Time)) <= node.Settings.LaneSilence.TotalMilliseconds;

    /// <summary>
    /// True if this node can reach a majority of the ring without the peer. Only then may it take the peer's disk out of service.
    /// Otherwise, nodes restored from backups taken at different times would retire each other; an operator must decide that case.
    /// </summary>
    private bool HasMajorityWithoutPeer()
    {
        var members = node.Ring!.Members.Select(member => member.ReplicaId).ToList();
        return 2 * members.Count(member => member != peer.ReplicaId && peers.IsReachable(member)) > members.Count;
    }
}
