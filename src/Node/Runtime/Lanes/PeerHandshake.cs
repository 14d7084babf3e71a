using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The handshake of the lane to one ring member: it sends this node's hellos, and accepts or rejects the peer's.</summary>
/// <remarks>
/// Each end opens its outbound direction with a hello that names the cluster, the replica and a session. A hello also reports how far the
/// sender's stores are synced, so it is repeated while the lane is open. Each end uses it to check the other's disk
/// (<see cref="PeerDiskCheck"/>, <see cref="LocalDiskCheck"/>). Not thread-safe.
/// </remarks>
internal sealed class PeerHandshake(
    NodeContext node, NodeDisk disk, PeerTable peers, NodeLifecycle life, LanePeer peer, PeerAddress address, LaneOutbox outbox,
    ILoggingAdapter log)
{
    /// <summary>How often the hello is repeated on an open lane to report the stores' sync progress.</summary>
    public const long ProgressMilliseconds = 2_000;

    /// <summary>How often a lane that may not become idle repeats a hello that has nothing new.</summary>
    private const long UnchangedHelloMilliseconds = 10_000;

    /// <summary>The time between reports to a peer that is not a watcher, for each member of the ring.</summary>
    private const long RareProgressMillisecondsPerMember = 2_000;

    private readonly PeerDiskCheck _peerDisk = new(node, peers, peer, address, outbox);
    private readonly LocalDiskCheck _localDisk = new(node, disk, life, peer);

    // The time and progress of the latest hello, and whether the peer has responded to it.
    private long _sentAt;
    private ImmutableArray<StoreProgress> _reported = [];
    private bool _hasReportedSecondCopies;
    private bool _isReportConfirmed;
    private RingDocument? _ring = node.Ring?.Document;

    /// <summary>The session of the latest welcome, with the peer's ring epoch and the time of the first welcome in that session.</summary>
    private (ulong Session, long RingEpoch, long At) _firstWelcome;

    /// <summary>The number of this node's event loops.</summary>
    public required int Loops { get; init; }

    /// <summary>The session of the outbound direction; 0 until a hello is sent.</summary>
    public ulong Session { get; private set; }

    /// <summary>
    /// True if unchanged hellos may pause. An unverified disk needs the peers' welcomes, and so does a clock that appears skewed: the
    /// readings from idle peers may predate an adjustment of all clocks.
    /// </summary>
    public bool MaySkipHellos => disk.Identity is { IsConfirmed: true, IsVerified: true } && node.Clocks.CanCheckExpiry;

    /// <summary>True if even an idle lane must send another hello.</summary>
    public bool HasNews =>
        !MaySkipHellos || !_isReportConfirmed || IsProgressDue() || node.Clocks.NeedsRoundTrip(peer.ReplicaId)
        || _hasReportedSecondCopies != peers.Features.SoleCopies.AreRuledOut;

    /// <summary>Repeats the hello if a new ring changes what the two ends must check about each other.</summary>
    public void OnRing(RingDocument ring)
    {
        var isSame = _ring is { } before && before.Generation == ring.Generation && before.Access.Mode == ring.Access.Mode
            && before.Features.SequenceEqual(ring.Features);
        if (!isSame) _isReportConfirmed = false;
        _ring = ring;
    }

    public bool IsHelloDue(bool hasNews) =>
        Monotonic.Milliseconds(node.Time) - _sentAt >= (hasNews ? ProgressMilliseconds : UnchangedHelloMilliseconds);

    public void SendHello(IActorRef lane)
    {
        // Keep the same session until the peer responds, so that a late response still counts.
        if (Session == 0) Session = LaneSessions.NewSession();
        var hello = Hello(Session) with { SentAt = Monotonic.Milliseconds(node.Time) };
        (_sentAt, _reported, _isReportConfirmed) = (hello.SentAt, hello.Stores, false);
        _hasReportedSecondCopies = hello.Features.Contains(NodeFeature.SecondCopies);
        address.Lane.Tell(hello, lane);
    }

    /// <summary>Records the peer's hello and returns null, or returns its rejection.</summary>
    public LaneRefused? OnHello(LaneHello hello, IActorRef sender)
    {
        if (Reject(hello, sender) is { } rejection) return rejection;
        peers.OutdatedDisks.TryRemove(peer.ReplicaId, out _);
        RecordHello(hello);
        return null;
    }

    public LaneWelcome Welcome(LaneHello hello) =>
        new(hello.Session, Hello(hello.Session)) { HasWitnessedRestart = _peerDisk.HasWitnessedRestart(hello), Echo = hello.SentAt };

    /// <summary>
    /// True if the lane must stay closed until this node has the peer's ring. A node that was down or cut off would otherwise serve current
    /// data under an access policy that has been replaced.
    /// </summary>
    /// <remarks>Only the first welcome counts, and only for a limited time, so that nothing can keep the lane closed.</remarks>
    public bool MustFetchRing(LaneWelcome welcome)
    {
        if (outbox.IsOpen || welcome.Session != Session || node.Ring is not { } ring) return false;
        var now = Monotonic.Milliseconds(node.Time);
        if (_firstWelcome.Session != Session) _firstWelcome = (Session, welcome.Self.RingEpoch, now);
        return ring.Epoch < _firstWelcome.RingEpoch && now - _firstWelcome.At < node.Settings.LaneSilence.TotalMilliseconds;
    }

    /// <summary>Returns true if the outbound direction is closed, and the peer's identity and disk allow it to open.</summary>
    public bool OnWelcome(LaneWelcome welcome, IActorRef sender)
    {
        if (welcome.Session != Session) return false;
        if (welcome.Self.Replica != peer.ReplicaId || welcome.Self.ClusterId != node.Ring?.Document.ClusterId) return false;
        _localDisk.OnWelcome(welcome);
        _isReportConfirmed = true;
        var isAccepted = outbox.IsOpen
            ? welcome.Self.Process == peer.Process
            : _peerDisk.Check(welcome.Self, sender, out _) == LaneVerdict.None;
        if (!isAccepted) return false;

        // The clocks are compared before the lane opens, so no write that needs this peer gets its timestamp from a skewed clock.
        node.Clocks.Observe(peer.ReplicaId, welcome.Self.PhysicalMilliseconds, requestedAt: welcome.Echo);
        if (outbox.IsOpen) RecordHello(welcome.Self);
        return !outbox.IsOpen;
    }

    public void OnRefused(LaneRefused refused) => _localDisk.OnRefused(refused);

    public void OnTick()
    {
        _localDisk.OnTick();
        if (peers.Progress.IsSaveDue) _ = Task.Run(peers.Progress.Save);
    }

    public void OnLaneLost(bool isDeliberate)
    {
        _peerDisk.OnLaneLost(isDeliberate);
        Session = 0;
    }

    public LaneHello Hello(ulong session) => new(
        node.Ring?.Document.ClusterId ?? Guid.Empty, node.Self, node.Settings.Name, session, node.Ring?.Epoch ?? 0, disk.Directory.Starts)
    {
        PhysicalMilliseconds = node.Clocks.PhysicalMilliseconds,
        Stores = disk.Progress,
        Process = disk.Process,
        LanePort = peers.Addresses.LanePortOf(node.Self),
        Features = peers.Features.Reported,
        Loops = Loops,
    };

    /// <summary>Records the sync progress, lane port, process and clock reading from an accepted hello.</summary>
    public void RecordHello(LaneHello hello)
    {
        peers.Progress.Note(hello);
        peers.Addresses.SetLanePort(peer.ReplicaId, hello.LanePort);
        peer.Process = hello.Process;
        node.Clocks.Observe(peer.ReplicaId, hello.PhysicalMilliseconds);
    }

    /// <summary>Only the <see cref="DiskWatchers"/> get every report, but all peers learn at once of a replaced store.</summary>
    private bool IsProgressDue()
    {
        var progress = disk.Progress;
        if (_reported.SequenceEqual(progress)) return false;
        if (node.Ring is not { } ring) return true;
        return disk.Identity.IsWatcher(peer.ReplicaId)
            || !_reported.Select(store => store.Store).SequenceEqual(progress.Select(store => store.Store))
            || Monotonic.Milliseconds(node.Time) - _sentAt >= ring.Members.Count() * RareProgressMillisecondsPerMember;
    }

    /// <summary>Returns the rejection for a hello; null if the hello is accepted.</summary>
    private LaneRefused? Reject(LaneHello hello, IActorRef sender)
    {
        if (Mismatch(hello, sender) is { } mismatch) return new LaneRefused(hello.Session, mismatch);
        var verdict = _peerDisk.Check(hello, sender, out var reason);
        if (verdict == LaneVerdict.None) return null;
        if (verdict is LaneVerdict.Outdated or LaneVerdict.Doubtful or LaneVerdict.Repeated)
            peers.OutdatedDisks[peer.ReplicaId] = new OutdatedDisk(peer.Name, reason, node.Time.GetUtcNow());
        log.Warning("Rejected the lane from {0} ({1}): {2}", hello.Name, verdict, reason);
        return new LaneRefused(hello.Session, reason) { Verdict = verdict };
    }

    /// <summary>Why the hello's version, cluster, destination, replica or features do not match this lane; null if they do.</summary>
    private string? Mismatch(LaneHello hello, IActorRef sender)
    {
        if (hello.Version != LaneHello.ProtocolVersion)
            return $"this node requires version {LaneHello.ProtocolVersion} of the lane protocol, not {hello.Version}";
        var cluster = node.Ring?.Document.ClusterId;
        if (hello.ClusterId != cluster) return $"this node belongs to the cluster {cluster}, not {hello.ClusterId}";
        // A lane is named after its destination. Any other name means that another member used to have this node's address.
        if (LanePeer.IsLane(sender) && sender.Path.Name != LanePeer.LaneNameOf(node.Self))
            return $"this is {node.Settings.Name}, at an address that used to belong to another member";
        if (hello.Replica != peer.ReplicaId)
            return $"the ring lists {peer.Name} ({peer.ReplicaId}) at this address, not {hello.Name} ({hello.Replica})";
        return peers.Features.RefusalOf(hello);
    }
}
