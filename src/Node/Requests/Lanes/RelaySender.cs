using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a <see cref="RelaySender"/> needs from its node.</summary>
/// <param name="Peers">The members and their state.</param>
/// <param name="Ranking">Chooses the relays, and learns of those that stall.</param>
/// <param name="Time">The clock, for deadlines.</param>
/// <param name="PatienceMilliseconds">How long a relayed write may make no progress before it is sent directly.</param>
internal sealed record RelayEnvironment(IPeerView Peers, PeerRanking Ranking, TimeProvider Time, long PatienceMilliseconds)
{
    public ReplicaId Self => Peers.Self;

    public bool IsUsable(ReplicaId member) => Peers.IsReachable(member);
}

/// <summary>
/// Combines equal writes for several replicas in another data center into one <see cref="RelayedWrite"/>, so that the value crosses the WAN
/// once. It sits between a sender of replica requests and the lanes. Not thread-safe.
/// </summary>
/// <remarks>
/// <para>Each replica keeps its own request number, deadline and ring epoch, and responds on its own lane. The sender therefore counts
/// responses as it does without a relay, and a relay can delay or lose a request but never acknowledge it.</para>
/// <para>If the relay is lost or cannot reach a target, the request is sent directly under the same number. The same happens if it makes no
/// progress, but within a budget, because the cause may be a congested link. Beyond the budget, the request times out and becomes a hint.
/// A replica may thus execute a request twice, which is harmless for all relayed kinds.</para>
/// <para>A write is remembered until its targets respond, it stalls or its deadline passes, so the sender's limits bound the memory.</para>
/// </remarks>
/// <param name="environment">This node.</param>
/// <param name="send">Queues a request on the lane to a member. Never calls back synchronously.</param>
internal sealed class RelaySender(RelayEnvironment environment, Action<ReplicaId, LaneWork> send)
{
    /// <summary>Resending stalled writes adds at most one part in this many to the relayed bytes, after a burst.</summary>
    private const int ResendShare = 10;

    private const long ResendBurstBytes = 2 * 1024 * 1024;

    /// <summary>An upper bound for the encoding of a row, apart from its key and record.</summary>
    private const int RowOverheadBytes = 16;

    /// <summary>The recipients of <see cref="_deferredWork"/> since the last flush.</summary>
    private readonly List<Recipient> _deferred = [];

    /// <summary>The relayed writes, by the request number of each replica that has not responded.</summary>
    private readonly Dictionary<ulong, Write> _inFlight = [];
    private readonly Dictionary<ReplicaId, Peer> _peers = [];
    private LaneWork _deferredWork;
    private long _resendBudgetBytes = ResendBurstBytes;
    private long _sweepAt = long.MinValue;

    private readonly record struct Recipient(ReplicaId Replica, ulong Number, string DataCenter);

    /// <summary>True if <see cref="Sweep"/> has nothing to do.</summary>
    public bool IsIdle => _inFlight.Count == 0;

    private long Now => Monotonic.Milliseconds(environment.Time);

    /// <summary>Holds a request until the next <see cref="Flush"/> if it may be relayed. Otherwise the caller must send it.</summary>
    public bool TryDefer(ReplicaId replica, in LaneWork work)
    {
        if (environment.Peers.Ring is not { DataCenters.Length: > 1 } ring) return false;
        if (BytesOf(work.Request) is not <= Record.MaximumBytes) return false;
        var dataCenter = ring.DataCenterOf(replica);
        if (dataCenter == ring.DataCenterOf(environment.Self) || !environment.IsUsable(replica)) return false;

        // The deadlines of one write differ only if the clock advanced while it was sent.
        if (work.RingEpoch != _deferredWork.RingEpoch || !work.Request.Equals(_deferredWork.Request)) Flush();
        if (_deferred.Count == 0 || work.Deadline > _deferredWork.Deadline) _deferredWork = work;
        _deferred.Add(new Recipient(replica, work.Number, dataCenter));
        return true;
    }

    /// <summary>Sends the deferred requests, as one message for each data center.</summary>
    public void Flush()
    {
        if (_deferred.Count == 0) return;
        while (_deferred.Count > 0) SendTo(ChooseRelay(_deferred[0].DataCenter));
        _deferredWork = default;
    }

    /// <summary>Observes a response. Returns true if it concerns only the relay, so that the sender must ignore it.</summary>
    public bool TryConsume(ulong number, IProtocolMessage response)
    {
        var isNotRelayed = response is ReplicaRefusal { Reason: RefusalReason.NotRelayed };
        if (_inFlight.Count == 0 || !_inFlight.TryGetValue(number, out var write)) return isNotRelayed;

        var now = Now;
        write.FirstResponseAt ??= now;
        write.Relay.HeardAt = now;
        if (number == write.Work.Number) OnRelayResponse(write, response);
        else if (isNotRelayed) SendDirectly(write, write.TargetOf(number));
        _inFlight.Remove(number);
        return isNotRelayed;
    }

    /// <summary>Bypasses a relay whose lane has failed. The sender fails its own requests to that member.</summary>
    public void OnPeerLost(ReplicaId replica)
    {
        if (IsIdle) return;
        foreach (var write in _inFlight.Values.Distinct().ToList())
        {
            if (write.Relay.Id == replica) Bypass(write);
            foreach (var target in write.Targets.Where(target => target.Replica == replica)) _inFlight.Remove(target.Number);
        }
    }

    /// <summary>Resends the stalled writes, and forgets the expired ones. Call it regularly unless <see cref="IsIdle"/>.</summary>
    public void Sweep()
    {
        if (IsIdle || Now < _sweepAt) return;
        var now = Now;
        _sweepAt = now + (environment.PatienceMilliseconds / 5);
        foreach (var write in _inFlight.Values.Where(write => now >= DueAt(write)).Distinct().ToList())
        {
            if (now < write.Work.Deadline) OnStalled(write);
            Forget(write);
        }
    }

    /// <summary>The size of a request's keys and records; null if it is not relayed.</summary>
    private static int? BytesOf(IProtocolMessage request) => request switch
    {
        ReplicaStore store when store.HintFor == default => store.Key.Length + store.Record.Length,
        RegisterAccept accept => accept.Key.Length + accept.Record.Length,
        RecordPush push => push.Rows.Sum(row => row.RowKey.Length + row.Record.Length + RowOverheadBytes),
        _ => null,
    };

    /// <summary>
    /// The first recipient in a data center that is not being avoided, so that the writes of a key take the same path and stay in order.
    /// </summary>
    private Recipient ChooseRelay(string dataCenter)
    {
        var now = Now;
        Recipient? best = null;
        var bestUsableAt = long.MaxValue;
        foreach (var recipient in _deferred)
        {
            if (recipient.DataCenter != dataCenter) continue;
            var usableAt = environment.Ranking.UsableAt(recipient.Replica, now);
            if (best is not null && usableAt >= bestUsableAt) continue;
            best = recipient;
            bestUsableAt = usableAt;
        }

        return best!.Value;
    }

    /// <summary>Sends the deferred request to the recipients in the relay's data center.</summary>
    private void SendTo(Recipient relay)
    {
        var work = _deferredWork with { Number = relay.Number };
        var targets = TakeTargetsOf(relay);
        if (targets.IsEmpty)
        {
            send(relay.Replica, work);
            return;
        }

        var request = (ReplicaRequest)work.Request;
        var write = new Write(work, PeerOf(relay.Replica), targets, Now);
        _inFlight[relay.Number] = write;
        foreach (var target in targets) _inFlight[target.Number] = write;
        _resendBudgetBytes = Math.Min(ResendBurstBytes, _resendBudgetBytes + (write.Bytes / ResendShare));
        send(relay.Replica, work with { Request = new RelayedWrite(environment.Self, request, targets) { Trace = request.Trace } });
    }

    private ImmutableArray<RelayTarget> TakeTargetsOf(Recipient relay)
    {
        _deferred.Remove(relay);
        var targets = ImmutableArray<RelayTarget>.Empty;
        for (var index = _deferred.Count - 1; index >= 0 && targets.Length < RelayedWrite.MaximumTargets; index--)
        {
            var (replica, number, dataCenter) = _deferred[index];
            // A relay has no lane to itself, so a second request for it needs its own message.
            if (dataCenter != relay.DataCenter || replica == relay.Replica) continue;
            targets = targets.Add(new RelayTarget(replica, number));
            _deferred.RemoveAt(index);
        }

        return targets;
    }

    private void OnRelayResponse(Write write, IProtocolMessage response)
    {
        // An overloaded relay may or may not have passed the write on, so its targets get the usual time.
        if (response is ReplicaRefusal { Reason: RefusalReason.Overloaded }) environment.Ranking.OnLagged(write.Relay.Id);
        else if (response is ReplicaRefusal { Reason: RefusalReason.Unreachable }) Bypass(write);
    }

    /// <summary>A write without any response is probably still queued as long as earlier ones get through to its relay.</summary>
    private long DueAt(Write write)
    {
        var progressAt = write.FirstResponseAt ?? Math.Max(write.SentAt, write.Relay.HeardAt);
        return Math.Min(write.Work.Deadline, progressAt + environment.PatienceMilliseconds);
    }

    private void OnStalled(Write write)
    {
        if (write.FirstResponseAt is null) environment.Ranking.OnLagged(write.Relay.Id);
        foreach (var target in write.Targets.Where(IsAwaited))
        {
            if (write.FirstResponseAt is not null) environment.Ranking.OnLagged(target.Replica);
            if (_resendBudgetBytes <= 0) continue;
            _resendBudgetBytes -= write.Bytes;
            SendDirectly(write, target);
        }
    }

    private void Bypass(Write write)
    {
        foreach (var target in write.Targets.Where(IsAwaited)) SendDirectly(write, target);
        Forget(write);
    }

    private void SendDirectly(Write write, RelayTarget target) => send(target.Replica, write.Work with { Number = target.Number });

    private bool IsAwaited(RelayTarget target) => _inFlight.ContainsKey(target.Number);

    private void Forget(Write write)
    {
        _inFlight.Remove(write.Work.Number);
        foreach (var target in write.Targets) _inFlight.Remove(target.Number);
    }

    private Peer PeerOf(ReplicaId replica)
    {
        if (!_peers.TryGetValue(replica, out var peer)) _peers.Add(replica, peer = new Peer(replica));
        return peer;
    }

    /// <summary>A member of another data center.</summary>
    private sealed class Peer(ReplicaId id)
    {
        public ReplicaId Id => id;

        /// <summary>The latest response to a write that this member has relayed, from any replica, in monotonic milliseconds.</summary>
        public long HeardAt { get; set; } = long.MinValue;
    }

    /// <param name="work">The request as the relay would have received it directly.</param>
    /// <param name="relay">The relay.</param>
    /// <param name="targets">The other replicas.</param>
    /// <param name="sentAt">Monotonic milliseconds.</param>
    private sealed class Write(LaneWork work, Peer relay, ImmutableArray<RelayTarget> targets, long sentAt)
    {
        public LaneWork Work => work;

        public Peer Relay => relay;

        public ImmutableArray<RelayTarget> Targets => targets;

        public long SentAt => sentAt;

        public int Bytes => BytesOf(work.Request)!.Value;

        public long? FirstResponseAt { get; set; }

        /// <summary>A separate method, because its closure would otherwise be allocated for every response.</summary>
        public RelayTarget TargetOf(ulong number) => targets.First(target => target.Number == number);
    }
}
