using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A node's lifecycle phases, in order.</summary>
internal enum NodePhase
{
    /// <summary>The node is not yet listening for other nodes.</summary>
    Starting,

    /// <summary>The node is waiting for the first ring to form, to be admitted to a ring, or for an <see cref="UpgradeHold"/>.</summary>
    Forming,

    /// <summary>The node has a ring, but peers have not yet confirmed that its disk is current (<see cref="IdentityCheck"/>).</summary>
    Confirming,

    /// <summary>The node is serving requests.</summary>
    Serving,

    /// <summary>The node rejects new requests and finishes those in flight.</summary>
    Stopping,
}

/// <summary>Tracks a node's lifecycle: startup, first ring, serving, downing, and forced or requested shutdown. Thread-safe.</summary>
internal sealed class NodeLifecycle
{
    private readonly NodeContext _context;
    private readonly NodeDisk _disk;
    private readonly PeerTable _peers;
    private readonly GeneratedToken _token;
    private readonly Readiness _readiness;
    private readonly TaskCompletionSource _serving = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<NodeStartException> _refused = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile string _waitingFor = "its actor system to start";
    private volatile SearchOutcome? _search;
    private volatile bool _isStopping;
    private volatile bool _isDraining;
    private volatile bool _isDeliveringFirstRing;
    private volatile TaskCompletionSource<NodeDowned> _downed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public NodeLifecycle(NodeContext context, NodeDisk disk, PeerTable peers, GeneratedToken token)
    {
        (_context, _disk, _peers) = (context, disk, peers);
        _token = token;
        ForeignNodes = new ForeignNodes(context.Time);
        _readiness = new Readiness(context, disk, peers, ForeignNodes);
        LeaveDrain = new LeaveDrain(context);
        // Each node has a different seed, so nodes that were downed together do not rejoin at the same moment.
        RejoinBackoff = new RejoinBackoff(context.Settings.Membership, new Random((int)(context.Self.Value ^ disk.Directory.Starts)));
    }

    public NodePhase Phase =>
        _isStopping ? NodePhase.Stopping
        : PublicPort == 0 ? NodePhase.Starting
        : !CanRoute ? NodePhase.Forming
        : !_disk.Identity.IsConfirmed ? NodePhase.Confirming
        : NodePhase.Serving;

    /// <summary>True if a request that is sent now reaches a router and a coordinator that have a ring.</summary>
    private bool CanRoute => _context.Ring is not null && !_isDeliveringFirstRing;

    /// <summary>Describes what a node without a ring is waiting for.</summary>
    public string WaitingFor
    {
        get => _context.Hold.Ring is { } held ? _context.Hold.WaitingFor(held) : _waitingFor;
        set => _waitingFor = value;
    }

    /// <summary>The state of an empty node's search for its cluster; null before it begins. Written by the ring keeper.</summary>
    public SearchOutcome? Search
    {
        get => _search;
        set => _search = value;
    }

    /// <summary>The nodes of other clusters at the addresses of members and seeds. Written by the ring keeper.</summary>
    public ForeignNodes ForeignNodes { get; }

    /// <summary>Why the previous actor system was replaced; null while the first one runs.</summary>
    public NodeDowned? LastDowning { get; private set; }

    /// <summary>The port on which other nodes reach this one; 0 until the first actor system listens.</summary>
    public int PublicPort { get; set; }

    /// <summary>The node's best guess at its URL for browsers; null if its HTTP routes are mapped into another host.</summary>
    public Uri? HttpAddress { get; set; }

    /// <summary>The latest actor system; null until the actors of the first one are attached to the node's handles.</summary>
    public ActorSystem? System { get; set; }

    /// <summary>The ring, once the handles can be used; otherwise null.</summary>
    public Ring? ActiveRing => System is null ? null : _context.Ring;

    /// <summary>
    /// Completes when the node has a ring and a confirmed disk. Faults if the node must stop (<see cref="Refuse"/>), and is canceled if the
    /// node stops first.
    /// </summary>
    public Task WhenServing => _serving.Task;

    /// <summary>Completes with the reason when the node must stop.</summary>
    public Task<NodeStartException> WhenRefused => _refused.Task;

    /// <summary>Completes when the current actor system has been downed or quarantined, and it is this node's turn to rejoin.</summary>
    public Task<NodeDowned> WhenDowned => _downed.Task;

    /// <summary>The <see cref="CoordinatorWarmUp"/>, which begins with the first ring. A restarted node has that ring on disk.</summary>
    public Task WarmUp { get; private set; } = Task.CompletedTask;

    /// <summary>The backoff before this node rejoins after being downed.</summary>
    public RejoinBackoff RejoinBackoff { get; }

    public LeaveDrain LeaveDrain { get; }

    /// <summary>True shortly before the node stops or leaves the ring. It still serves, but reports that it is not ready.</summary>
    public bool IsDraining => _isDraining || LeaveDrain.HasBegun;

    /// <summary>True until a restarted node is ready, and again once it is about to stop. It then sends clients to other nodes.</summary>
    public bool PrefersOthers => IsDraining || _isStopping || (!_readiness.WasReady && _disk.Directory.Starts > 1);

    /// <summary>True while readiness waits for the indexes of the tables. Peers then forward requests to other owners.</summary>
    public bool IsLoading => !_readiness.WasReady && _disk.IsLoadingTables;

    /// <summary>
    /// Describes why the node is not ready; null once it is safe to stop the next node. Poll it regularly: readiness latches at the first
    /// null, regardless of what happens to other members later (<see cref="Readiness"/>).
    /// </summary>
    public string? NotReadyReason() => _readiness.Missing(Phase);

    /// <summary>Records the latest state of this node's Akka cluster, on which readiness depends.</summary>
    public void UseAkkaView(AkkaView akka) => _readiness.Use(akka);

    /// <summary>The name, address and location that this node advertises.</summary>
    public MemberCard Card()
    {
        var settings = _context.Settings;
        return new(
            settings.Name, _context.Self.Value, settings.PublicHost, PublicPort, settings.DataCenter, settings.Rack, settings.Weight);
    }

    /// <summary>Switches to a committed ring. The caller must have passed it to <see cref="RingStorage.TrySave"/> first.</summary>
    public void Use(Ring ring)
    {
        Invariant.Assert(!UpgradeHold.Applies(ring.Document));
        // Update the clocks and peers before publishing the ring, because a thread that sees the ring may look up its members in them.
        var before = _context.Ring;
        List<ReplicaId> others = [.. ring.Members.Select(member => member.ReplicaId).Where(member => member != _context.Self)];
        _context.Clocks.Use([.. others, _context.Self]);
        _peers.Use(before, ring);
        _disk.Identity.LacksPurgeNumbers = _disk.Directory.LacksPurgeNumbers && others.Count > 0;
        _context.Access.UseIndexes(ring.Document.Indexes);
        _context.Access.Use(ring.Document.Access);
        _token.Use(ring.Document.Access);
        LeaveDrain.Use(ring);
        _context.Ring = ring;
        _context.Hold.Ring = null;
        if (before is not null) _context.Events.Add(before, ring);
        else WarmUp = Task.Run(() => CoordinatorWarmUp.Run(ring, RequestSettings.Of(_context.Settings, _disk.Memory, 1), _context.Time));
        var local = others.Where(member => ring.DataCenterOf(member) == ring.DataCenterOf(_context.Self));
        _disk.Identity.Use(others, ring.DataCenters.Length > 1 ? local : null, new DiskWatchers(ring, _context.Self));
        ServeIfConfirmed();
    }

    /// <summary>Like <see cref="Use"/>, for a ring that is too old to be served. Its administrators can still log in.</summary>
    public void Hold(Ring ring)
    {
        Invariant.Assert(_context.Ring is null);
        _context.Access.Use(ring.Document.Access);
        _token.Use(ring.Document.Access);
        _context.Hold.Ring = ring;
    }

    /// <summary>
    /// Call before <see cref="Use"/> if the actors have started without a ring. They reject requests until they receive it, so the node
    /// does not report that it serves until <see cref="EndRingDelivery"/>.
    /// </summary>
    public void BeginRingDelivery() => _isDeliveringFirstRing = true;

    /// <summary>Call once the ring is in the mailboxes of the actors that handle requests.</summary>
    public void EndRingDelivery()
    {
        _isDeliveringFirstRing = false;
        ServeIfConfirmed();
    }

    /// <summary>Re-evaluates the identity check's timeouts, and completes <see cref="WhenServing"/> if the disk is confirmed.</summary>
    public void CheckIdentity()
    {
        _disk.Identity.Evaluate();
        ServeIfConfirmed();
    }

    /// <summary>Forces the node to stop.</summary>
    /// <param name="reason">The message for the operator, as a sentence.</param>
    /// <param name="canStartAgain">True if an immediate restart resolves the problem.</param>
    /// <param name="isDismissal">True if the node has left the cluster, which is not a failure.</param>
    public void Refuse(string reason, bool canStartAgain = false, bool isDismissal = false)
    {
        var refusal = new NodeStartException(reason) { CanStartAgain = canStartAgain, IsDismissal = isDismissal };
        _serving.TrySetException(refusal);
        // Mark the exception as observed, because the task may never be awaited.
        _ = _serving.Task.Exception;
        _refused.TrySetResult(refusal);
    }

    /// <summary>
    /// Permanently stops serving the data directory, because a peer has seen a newer disk for this replica or the replica is no longer a
    /// member. On the next start, the node moves the directory's contents aside and starts as a new replica.
    /// </summary>
    /// <param name="why">The reason, as a clause.</param>
    /// <param name="startsAgain">False if the node was removed while serving. It then stays stopped until an operator starts it.</param>
    public void Retire(string why, bool startsAgain = true)
    {
        // No operator is involved in an automatic replacement, so the node returns as a spare.
        startsAgain |= _context.Settings.Cluster.ReplaceAfter is not null
            && _context.Ring?.StateOf(_context.Self) == RingMemberState.Member;
        var path = _context.Settings.DataDirectory;
        try
        {
            _disk.Directory.Retire(why);
            Refuse(
                $"The data directory {path} is no longer served because {why}. "
                + "On the next start, the node moves its contents into a subdirectory and starts as a new replica.",
                startsAgain, isDismissal: !startsAgain);
        }
        catch (IOException e)
        {
            Refuse(
                $"The data directory {path} must no longer be served because {why}. The node failed to mark it as retired: {e.Message}. "
                + "Move the directory elsewhere before you restart the node.");
        }
    }

    /// <summary>Signals that the current actor system has been downed or quarantined.</summary>
    public void ReportDowned(NodeDowned downed) => _downed.TrySetResult(downed);

    /// <summary>
    /// Prepares for a new actor system after the old one has terminated. On completion, every write that the old actors submitted to a
    /// store is durable.
    /// </summary>
    public async Task RestartAsync(NodeDowned downed)
    {
        LastDowning = downed;
        await _disk.RestartAsync().ConfigureAwait(false);
        _peers.Restart();
        _downed = new TaskCompletionSource<NodeDowned>(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    /// <inheritdoc cref="IsDraining"/>
    public void BeginDrain() => _isDraining = true;

    /// <summary>Enters <see cref="NodePhase.Stopping"/>.</summary>
    public void BeginStop() => _isStopping = true;

    /// <summary>Cancels <see cref="WhenServing"/>, if it is still pending, when the node is closed.</summary>
    public void End() => _serving.TrySetCanceled();

    private void ServeIfConfirmed()
    {
        if (_disk.Identity.IsConfirmed && CanRoute) _serving.TrySetResult();
    }
}
