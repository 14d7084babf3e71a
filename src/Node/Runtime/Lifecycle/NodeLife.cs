using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The phases of a node's life, in order.</summary>
internal enum NodePhase
{
    /// <summary>The node does not listen for other nodes yet.</summary>
    Starting,

    /// <summary>The node waits for the cluster's first ring, or to be let into one.</summary>
    Forming,

    /// <summary>The node has a ring. Its peers have yet to confirm that its disk is the newest of its replica (<see cref="IdentityCheck"/>).</summary>
    Confirming,

    /// <summary>The node answers requests.</summary>
    Serving,

    /// <summary>The node takes no new requests and finishes those under way.</summary>
    Stopping,
}

/// <summary>
/// The course of a node's life: from its start over its first ring to the moment when it serves, is shut out, must stop, or is told to. Any thread.
/// </summary>
internal sealed class NodeLife
{
    private readonly NodeContext _context;
    private readonly NodeDisk _disk;
    private readonly PeerTable _peers;
    private readonly Readiness _readiness;
    private readonly TaskCompletionSource _serving = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<NodeStartException> _refused = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile string _waitingFor = "its actor system to start";
    private volatile bool _isStopping;
    private volatile bool _isDraining;
    private volatile TaskCompletionSource<NodeDowned> _shutOut = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public NodeLife(NodeContext context, NodeDisk disk, PeerTable peers)
    {
        (_context, _disk, _peers) = (context, disk, peers);
        _readiness = new Readiness(context, peers);
        // The seed differs between nodes, so nodes that were shut out together do not rejoin at the same moment.
        Pace = new RejoinBackoff(context.Settings.Membership, new Random((int)(context.Self.Value ^ disk.Directory.Starts)));
    }

    public NodePhase Phase =>
        _isStopping ? NodePhase.Stopping
        : PublicPort == 0 ? NodePhase.Starting
        : _context.Ring is null ? NodePhase.Forming
        : !_disk.Identity.IsConfirmed ? NodePhase.Confirming
        : NodePhase.Serving;

    /// <summary>What a node without a ring waits for, in words.</summary>
    public string WaitingFor
    {
        get => _waitingFor;
        set => _waitingFor = value;
    }

    /// <summary>The port on which other nodes reach this one; 0 until the first actor system listens.</summary>
    public int PublicPort { get; set; }

    /// <summary>
    /// Completes when the node has a ring and a confirmed disk. Faults if the node must stop (<see cref="Refuse"/>), and is cancelled if it
    /// stops earlier.
    /// </summary>
    public Task WhenServing => _serving.Task;

    /// <summary>Completes with the reason when the node must stop.</summary>
    public Task<NodeStartException> WhenRefused => _refused.Task;

    /// <summary>
    /// Completes when the other nodes have removed or quarantined the current actor system, and it is this node's turn to rejoin with
    /// a new one.
    /// </summary>
    public Task<NodeDowned> WhenShutOut => _shutOut.Task;

    /// <summary>How long this node waits before it rejoins an Akka cluster that has shut it out.</summary>
    public RejoinBackoff Pace { get; }


    /// <summary>
    /// True once the node was told to stop. It still serves, but <c>/health/ready</c> tells load balancers to send it nothing more.
    /// </summary>
    public bool IsDraining => _isDraining;

    /// <summary>
    /// What the node still waits for before it is ready, in words; null once the next node may be stopped. Call it often: the node is ready from the
    /// first null on, whatever happens to other members later (<see cref="Readiness"/>).
    /// </summary>
    public string? MissingToBeReady() => _readiness.Missing(Phase);

    /// <summary>The name, address and place with which this node introduces itself to others.</summary>
    public MemberCard Card()
    {
        var settings = _context.Settings;
        return new(settings.Name, _context.Self.Value, settings.PublicHost, PublicPort, settings.DataCenter, settings.Rack, settings.Weight);
    }

    /// <summary>Switches to a decided ring. REQUIRES: the ring is on disk.</summary>
    public void Use(Ring ring)
    {
        // The ring is set behind clocks and peers: whoever sees it may ask them for its members.
        var before = _context.Ring;
        List<ReplicaId> others = [.. ring.Members.Select(member => member.ReplicaId).Where(member => member != _context.Self)];
        _context.Clocks.Use([.. others, _context.Self]);
        _peers.Use(before, ring);
        // A higher generation means that the cluster was restored from a backup. Dots that this replica gave after that backup may
        // survive in clients' contexts only. The next dot epoch keeps it from giving them to other writes.
        if (before is not null && ring.Document.Generation > before.Document.Generation) _disk.Directory.Epochs.RaiseAll();
        _disk.Identity.LacksPurgeNumbers = _disk.Directory.LacksPurgeNumbers && others.Count > 0;
        _context.Ring = ring;
        if (before is not null) _context.Events.Add(before, ring);
        _disk.Identity.Use(others);
        ServeIfConfirmed();
    }

    /// <summary>Lets the identity check look at the clock, and completes <see cref="WhenServing"/> if the disk is confirmed.</summary>
    public void LookAtIdentity()
    {
        _disk.Identity.Look();
        ServeIfConfirmed();
    }

    /// <summary>Makes the node stop.</summary>
    /// <param name="reason">For the log and the operator, as a sentence.</param>
    /// <param name="canStartAgain">True if starting the node again at once solves the problem.</param>
    /// <param name="isDismissal">True if the node has left the cluster, which is no failure.</param>
    public void Refuse(string reason, bool canStartAgain = false, bool isDismissal = false)
    {
        var refusal = new NodeStartException(reason) { CanStartAgain = canStartAgain, IsDismissal = isDismissal };
        _serving.TrySetException(refusal);
        // Marks the exception as observed: there may be nobody who awaits the task.
        _ = _serving.Task.Exception;
        _refused.TrySetResult(refusal);
    }

    /// <summary>
    /// Stops serving the data directory for good: a peer knows a newer disk of this replica, or the replica is no member any more. The next
    /// start moves the directory's content aside and begins as a new replica.
    /// </summary>
    /// <param name="why">The reason, as a clause.</param>
    /// <param name="startsAgain">False if the node was removed from the cluster while it served. Then it stays stopped until an operator starts it.</param>
    public void Retire(string why, bool startsAgain = true)
    {
        var path = _context.Settings.DataDirectory;
        try
        {
            _disk.Directory.Retire(why);
            Refuse($"The data directory {path} is no longer served, because {why}. The next start moves its content into a subdirectory, and begins as a new replica.", startsAgain, isDismissal: !startsAgain);
        }
        catch (IOException e)
        {
            Refuse($"The data directory {path} must not be served any more, because {why}. The node cannot mark it so: {e.Message}. Move the directory away before the next start.");
        }
    }

    /// <summary>The other nodes have shut out the current actor system.</summary>
    public void ReportDowned(NodeDowned shutOut) => _shutOut.TrySetResult(shutOut);

    /// <summary>
    /// Prepares for a new actor system. REQUIRES: the old one has ended. Once this completes, every write that the old actors had handed to a
    /// store is on disk.
    /// </summary>
    public async Task RestartAsync()
    {
        await _disk.RestartAsync().ConfigureAwait(false);
        _peers.Restart();
        _shutOut = new TaskCompletionSource<NodeDowned>(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    /// <inheritdoc cref="IsDraining"/>
    public void BeginDrain() => _isDraining = true;

    /// <summary>Enters <see cref="NodePhase.Stopping"/>.</summary>
    public void BeginStop() => _isStopping = true;

    /// <summary>The node is closed. Nobody needs to wait any longer until it serves.</summary>
    public void End() => _serving.TrySetCanceled();

    private void ServeIfConfirmed()
    {
        if (_disk.Identity.IsConfirmed && _context.Ring is not null) _serving.TrySetResult();
    }
}
