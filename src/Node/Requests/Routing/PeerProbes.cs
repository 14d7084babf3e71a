using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Probes a router's peers for its <see cref="SilenceDetector{TNode}"/>, and matches the responses. Not thread-safe.</summary>
internal sealed class PeerProbes
{
    /// <summary>A replica of any release answers a read of a missing key, normally from memory.</summary>
    private static readonly ReplicaRead _probe = new("\0probe"u8.ToArray());

    private readonly Func<ReplicaId, ReplicaRequest, ulong> _send;

    /// <summary>The number of each peer's outstanding probe.</summary>
    private readonly Dictionary<ReplicaId, ulong> _outstanding = [];

    /// <summary>The peers that have not answered a probe since <see cref="OnPeerQuiet"/>.</summary>
    private readonly HashSet<ReplicaId> _quiet = [];

    /// <param name="limit">The time after which a peer is silent, in milliseconds.</param>
    /// <param name="connected">Returns the peers that can be probed.</param>
    /// <param name="send">Sends a request to a peer's replica, and returns its number.</param>
    /// <param name="changed">Called when the verdict on a peer changes.</param>
    public PeerProbes(
        long limit, Func<IEnumerable<ReplicaId>> connected, Func<ReplicaId, ReplicaRequest, ulong> send,
        Action<ReplicaId, Responsiveness> changed)
    {
        _send = send;
        Silence = new SilenceDetector<ReplicaId>(limit, connected, Send, changed);
    }

    public SilenceDetector<ReplicaId> Silence { get; }

    /// <summary>True if no peer is watched apart from those that have the router's requests.</summary>
    public bool IsIdle => _quiet.Count == 0;

    /// <summary>Watches a peer until it answers a probe, although the router may have no request there.</summary>
    public void OnPeerQuiet(ReplicaId peer, long quietMilliseconds, long now)
    {
        if (_quiet.Add(peer)) Silence.Suspect(peer, quietMilliseconds, now);
    }

    public void OnPeerLost(ReplicaId peer)
    {
        _outstanding.Remove(peer);
        Silence.Forget(peer);
    }

    /// <summary>Returns the peer whose outstanding probe a response answers, or null if there is none.</summary>
    public ReplicaId? OnResponse(ulong number, ReplicaReply reply, long now)
    {
        // These rejections can come from this node's end of the lane.
        if (reply is ReplicaRefusal { Reason: RefusalReason.Unreachable or RefusalReason.Overloaded }) return null;
        var (peer, probe) = _outstanding.FirstOrDefault(probe => probe.Value == number);
        if (probe != number) return null;
        _outstanding.Remove(peer);
        _quiet.Remove(peer);
        Silence.ProbeAnswered(peer, now);
        return peer;
    }

    public void Tick(long now, Func<ReplicaId, bool> isReachable)
    {
        _quiet.RemoveWhere(peer => !isReachable(peer) || Silence.IsSilent(peer));
        foreach (var peer in _quiet) Silence.Expect(peer);
        Silence.Tick(now);
    }

    private void Send(ReplicaId peer) => _outstanding[peer] = _send(peer, _probe);
}
