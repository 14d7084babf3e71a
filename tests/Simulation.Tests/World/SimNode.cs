using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// One node: a persistent disk, and a restartable process with the real <see cref="RequestPipeline"/> and a
/// <see cref="SimStorage"/>. It reports the messages between them to the <see cref="Checker"/>.
/// </summary>
internal sealed class SimNode : ICoordinatorPort
{
    private const long SweepMicroseconds = 5_000;

    private readonly Dictionary<ulong, (Attempt? Attempt, IProtocolMessage Request, Action<ClientReply> Reply)> _tickets = [];
    private readonly Dictionary<ulong, ReplicaId> _open = [];
    private readonly Dictionary<SimNode, SimLane> _lanes = [];
    private readonly HashSet<ReplicaId> _unreachable = [];

    /// <summary>When this process last lost each peer, in microseconds.</summary>
    private readonly Dictionary<ReplicaId, long> _lostAt = [];

    /// <summary>The unreachable peers that are only suspected: their lanes are still open.</summary>
    private readonly HashSet<ReplicaId> _laneOpen = [];
    private readonly List<SimNode> _ungreeted = [];

    /// <summary>Maps a request to its attempt by the identity of the key array. Each attempt has its own copy of the key.</summary>
    private readonly ConditionalWeakTable<byte[], Attempt> _attempts = [];

    /// <summary>The events deferred while the process is paused.</summary>
    private readonly List<Action> _waiting = [];

    private ulong _lastTicket;
    private bool _isSweeping;
    private SimHandoff? _handoff;
    private SimRelays? _writeRelays;
    private SimRelays? _hintRelays;
    private SimMover? _mover;
    private SimPurger? _purger;
    private SimTransactions? _transactions;

    public SimNode(Simulation simulation, string name, ReplicaId id)
    {
        Simulation = simulation;
        Name = name;
        Id = id;
        Time = new NodeClock(simulation.Events);
        Clocks = new ClockMonitor(Time);
        Space = new MemberSpace(id) { IsReachable = IsReachable };
        Replica = null!;
        Router = null!;
    }

    /// <summary>Shorter than in production, like the other time limits.</summary>
    public static OverdueWrites Overdue { get; } = new(30, 80);

    public Simulation Simulation { get; }

    public string Name { get; }

    public ReplicaId Id { get; }

    public required string DataCenter { get; init; }

    public SimDisk Disk { get; } = new();

    /// <summary>The node's current ring.</summary>
    public Ring Ring => Disk.Ring ?? Simulation.Ring;

    public MemberSpace Space { get; }

    public NodeClock Time { get; }

    public ClockMonitor Clocks { get; private set; }

    public HybridLogicalClock Clock => Clocks.Hybrid;

    /// <summary>The peers whose clock readings this process has received.</summary>
    public HashSet<SimNode> HeardFrom { get; } = [];

    public SimStorage Replica { get; private set; }

    public SimHandoff Handoff => _handoff!;

    public SimMover Mover => _mover ??= new SimMover(this);

    public SimPurger Purger => _purger ??= new SimPurger(this);

    public SimTransactions Transactions => _transactions ??= new SimTransactions(this);

    public SimRequestHost Host { get; private set; } = null!;

    public RequestPipeline Pipeline { get; private set; } = null!;

    public CoordinatorQueue Queue { get; private set; } = null!;

    public Coordinator Coordinator => Queue.Coordinator;

    public RequestRouter<SimCaller> Router { get; private set; }

    /// <summary>Null unless the simulation has <see cref="Simulation.Watches"/>.</summary>
    public SimWatches? Watches { get; private set; }

    public DownMembers Down => Simulation.ReportsOutages && _unreachable.Count > 0 ? new(_unreachable) : DownMembers.None;

    public bool IsUp { get; private set; }

    /// <summary>True while the process is paused: it is alive but does nothing.</summary>
    public bool IsPaused { get; private set; }

    /// <summary>Incremented when the process ends. Responses to an earlier incarnation are ignored.</summary>
    public int Incarnation { get; private set; }

    /// <summary>
    /// The requests sent over lanes, by number. Kept across restarts, because a dead process's requests may still arrive.
    /// </summary>
    public Dictionary<ulong, Sent> Sent { get; } = [];

    /// <summary>Set by a scenario: the node may have missed writes, regardless of its peers' hint reports.</summary>
    public bool IsCatchingUp { get; set; }

    /// <summary>The hints that peers have reported holding for this node (<see cref="Simulation.TellsHints"/>).</summary>
    public CatchUp CatchUp { get; private set; } = new(isRestart: false);

    /// <summary>Sends queries only while a scenario calls <see cref="MeasureLag"/>.</summary>
    public LagMonitor Lag { get; private set; } = null!;

    /// <summary>True if the node has been replaced, and never starts again.</summary>
    public bool IsRetired { get; private set; }

    /// <summary>False for a planted bug: the node does not tell its peers that it has crashed.</summary>
    public bool ReportsCrashes { get; set; } = true;

    /// <summary>False for a planted bug: the node takes over the hints of a lost or leaving member without storing any.</summary>
    public bool StoresLostHints { get; set; } = true;

    /// <summary>Scenarios call this and the other methods that start or complete tasks outside of any event.</summary>
    public void Start() => EventQueue.RunInline(StartProcess);

    private void StartProcess()
    {
        if (IsRetired) return;
        var hasCrashed = Incarnation > 0 && !Disk.IsCleanlyStopped;
        if (!Disk.IsCleanlyStopped && Simulation.Bug != PlantedBug.EpochNotRaisedAfterCrash) Disk.Epoch++;
        Disk.IsCleanlyStopped = false;
        (_mover, _transactions, _purger) = (null, null, null);
        Clocks = new ClockMonitor(Time);
        Clocks.Use(Simulation.Nodes.Select(node => node.Id));
        Watches = Simulation.Watches is { } shape ? new SimWatches(this, shape) : null;
        Replica = Simulation.Bug == PlantedBug.None ? new SimStorage(this) : new BuggyStorage(this);
        CatchUp = new CatchUp(Simulation.TellsHints && Incarnation > 0);
        CatchUp.Use(Ring.Members.Select(member => member.ReplicaId).Where(member => member != Id));
        Lag = new LagMonitor(new LagEnvironment(Id, Time, IsReachable, Replica.Hints.PendingSince)
        {
            DowntimeOf = DowntimeOf,
            TakeoverAfter = TimeSpan.FromSeconds(2),
            StartAfterCrash = hasCrashed && ReportsCrashes ? (ulong)Incarnation : 0,
        });
        foreach (var lost in _unreachable) _lostAt[lost] = Simulation.Events.Now;
        Lag.Use(Ring);
        Host = new SimRequestHost(this);
        Pipeline = new RequestPipeline(SimRequestHost.Settings with { HasSloppyReads = Simulation.HasSloppyReads }, Host);
        Queue = Pipeline.CreateCoordinator(this, ticket => _tickets.GetValueOrDefault(ticket).Request);
        if (Simulation.Bug == PlantedBug.PolicyForgotten && Id.Value == 1) Queue.Ring = Simulation.RingWithoutPolicies;
        Router = SimRouterPort.RouterOf(this);
        _writeRelays = new SimRelays(this, Pipeline.CreateRelays);
        _hintRelays = new SimRelays(this, send => Pipeline.CreateRelays(send, patienceMilliseconds: 250));
        _handoff = new SimHandoff(this);
        IsUp = true;
        foreach (var other in Simulation.Nodes.Where(other => other != this && other.IsUp)) Greet(other);
        Simulation.Trace.Add($"{this} starts in epoch {Disk.Epoch}");
        LookAfterHints();
        ScheduleMoves();
    }

    /// <summary>Persists and adopts a committed ring.</summary>
    public void TakeRing(Ring ring) => EventQueue.RunInline(() => AdoptRing(ring));

    private void AdoptRing(Ring ring)
    {
        if (ring.Epoch <= Ring.Epoch || !IsUp || IsPaused) return;
        if (Simulation.Trace.IsOn) Simulation.Trace.Add($"{this} goes by ring {ring.Epoch}");
        Replica.Purges.UseRing(Ring.Document, ring.Document, Id);
        Disk.Ring = ring;
        // A read whose owners have changed restarts and discards earlier responses.
        foreach (var (attempt, _, _) in _tickets.Values)
        {
            if (attempt is not { IsFinished: false }
                || ring.PartitionAt(ring.PartitionOf(Simulation.TokenOf(attempt.Call.Key))).ChangedInEpoch <= attempt.RingEpoch) continue;
            attempt.Turn++;
            attempt.RingEpoch = ring.Epoch;
            if (attempt.Request is not Get) continue;
            attempt.Answers.Clear();
            Simulation.Checker.Cover("read begun again");
        }

        Replica.Take(ring);
        CatchUp.Use(ring.Members.Select(member => member.ReplicaId).Where(member => member != Id));
        Lag.Use(ring);
        Host.Ranking.Retain(ring);
        Queue.Ring = ring;
        Queue.Advance();
        Router.Ring = ring;
        Watches?.UseRing(ring);
        foreach (var lane in _lanes.Values.ToList()) lane.UseRing();
        ScheduleMoves();
        LookAfterHints();
    }

    /// <summary>Lets the <see cref="Mover"/> react to a change. Nothing has moved under the first ring.</summary>
    public void ScheduleMoves()
    {
        if (Ring.Epoch > 1) Later(10, () => Mover.StartDueSteps());
    }

    /// <summary>This process's end of the lane to another node.</summary>
    public SimLane LaneTo(SimNode other)
    {
        if (!_lanes.TryGetValue(other, out var lane)) _lanes.Add(other, lane = new SimLane(this, other));
        return lane;
    }

    /// <summary>Null for a component that sends no writes.</summary>
    public SimRelays? RelaysOf(SimAsker caller) => caller switch
    {
        SimAsker.Coordinator => _writeRelays,
        SimAsker.Handoff => _hintRelays,
        _ => null,
    };

    /// <summary>The handoff state, for failure messages.</summary>
    public string StateOfHandoff => $"{this}: {_handoff}, {_mover}";

    /// <summary>True if this node holds only data that it owns.</summary>
    public bool HoldsOnlyItsOwn => _handoff!.HoldsOnlyItsOwn;

    /// <summary>Checks for hints to replay and for stray copies.</summary>
    public void LookAfterHints() => _handoff!.LookAfter();

    /// <summary>The part of the handoff actor's tick that never ends, and that only scenarios with several data centers run.</summary>
    public void MeasureLag()
    {
        Lag.Tick();
        _handoff!.TakeOverIfDue();
    }

    public void Crash()
    {
        if (!IsUp) return;
        EventQueue.RunInline(Replica.Crash);
        EventQueue.RunInline(End);
        Simulation.Trace.Add($"{this} crashes");
    }

    public void Retire()
    {
        Crash();
        IsRetired = true;
    }

    public void StopCleanly()
    {
        if (!IsUp) return;
        EventQueue.RunInline(Replica.Close);
        Disk.IsCleanlyStopped = true;
        EventQueue.RunInline(End);
        Simulation.Trace.Add($"{this} stops");
    }

    public bool IsReachable(ReplicaId replica) => !_unreachable.Contains(replica);

    /// <summary>As in the failure detector, this counts only peers that are silent, which a merely suspected one is not.</summary>
    public TimeSpan DowntimeOf(ReplicaId replica) =>
        !IsReachable(replica) && !_laneOpen.Contains(replica) && _lostAt.TryGetValue(replica, out var lostAt)
            ? TimeSpan.FromMicroseconds(Simulation.Events.Now - lostAt)
            : TimeSpan.Zero;

    /// <summary>Whether messages can be sent to a peer, even a suspected one.</summary>
    public bool IsLaneOpen(ReplicaId replica) => IsReachable(replica) || _laneOpen.Contains(replica);

    /// <summary>Updates this node's view of whether a peer is reachable.</summary>
    public void Believe(SimNode other, bool isReachable, bool isLaneOpen = false)
    {
        if (other == this || IsPaused || IsReachable(other.Id) == isReachable) return;
        EventQueue.RunInline(() => ChangeBelief(other, isReachable, isLaneOpen));
    }

    private void ChangeBelief(SimNode other, bool isReachable, bool isLaneOpen)
    {
        if (isReachable)
        {
            _unreachable.Remove(other.Id);
            if (!IsUp) return;
            if (!_laneOpen.Remove(other.Id)) Open(other);
            LookAfterHints();
            return;
        }

        Simulation.Trace.Add($"{this} has lost {other}");
        _unreachable.Add(other.Id);
        _lostAt[other.Id] = Simulation.Events.Now;
        if (isLaneOpen) _laneOpen.Add(other.Id);
        if (!IsUp) return;
        foreach (var number in _open.Where(ask => ask.Value == other.Id).Select(ask => ask.Key).ToList()) _open.Remove(number);
        _writeRelays!.OnPeerLost(other.Id);
        _hintRelays!.OnPeerLost(other.Id);
        Coordinator.OnPeerLost(other.Id);
        Queue.Advance();
        Router.OnPeerLost(other.Id);
        Watches?.Step(hub => hub.OnPeerLost(other.Id));
    }

    /// <summary>Records the clock reading in a peer's message. Hellos are not simulated, so a round trip takes no time.</summary>
    public void Hear(SimNode from, long physicalMilliseconds)
    {
        HeardFrom.Add(from);
        Clocks.Observe(from.Id, physicalMilliseconds);
        if (Clocks.NeedsRoundTrip(from.Id)) Clocks.Observe(from.Id, from.Clocks.PhysicalMilliseconds, Monotonic.Milliseconds(Time));
    }

    /// <inheritdoc cref="CatchUp.StatusOf"/>
    public HintStatus? HintStatusOf(TokenRange tokens) => (CatchUp.StatusOf(tokens, Ring, Id, IsReachable), Simulation.Bug) switch
    {
        ({ } status, PlantedBug.ListingIgnoresHints) => status with { AwaitedFromFallbacks = CatchUp.ReportOf([], 1) },
        ({ } status, PlantedBug.ListingIgnoresUnreachableMembers) => status with { Unheard = [] },
        var (status, _) => status,
    };

    /// <summary>Performs the handshakes that a cut link prevented at startup. A real node keeps repeating its hello.</summary>
    public void RepeatHandshakes() => EventQueue.RunInline(() =>
    {
        foreach (var other in _ungreeted.Where(other => IsUp && other.IsUp).ToList()) Greet(other);
    });

    /// <summary>Performs the lane handshake in both directions.</summary>
    private void Greet(SimNode other)
    {
        _ungreeted.Remove(other);
        if (Simulation.Network.IsCut(this, other) || Simulation.Network.IsCut(other, this))
        {
            _ungreeted.Add(other);
            return;
        }

        Hear(other, other.Clocks.PhysicalMilliseconds);
        other.Hear(this, Clocks.PhysicalMilliseconds);
        other.Open(this);
        Open(other);
    }

    /// <summary>Reopens the lane to a peer, which then waits for this node's hint report.</summary>
    private void Open(SimNode other)
    {
        if (!other.IsUp) return;
        Host.Restarted.OnConnected(other.Id, (ulong)other.Incarnation);
        if (!Simulation.TellsHints) return;
        other.CatchUp.Opened(Id);
        _handoff!.Opened(other.Id);
    }

    /// <summary>Schedules an action, which runs only if this incarnation is still alive.</summary>
    public void Later(long microseconds, Action action)
    {
        var incarnation = Incarnation;
        Simulation.Events.After(microseconds, () => WhenRunning(() =>
        {
            if (IsUp && Incarnation == incarnation) action();
        }));
    }

    /// <summary>Pauses the process. Messages and timers are deferred.</summary>
    public void Pause()
    {
        IsPaused = true;
        Simulation.Trace.Add($"{this} stands still");
    }

    /// <summary>Resumes the process and runs the deferred events in order.</summary>
    public void Resume()
    {
        if (!IsPaused) return;
        IsPaused = false;
        Simulation.Trace.Add($"{this} goes on");
        foreach (var action in _waiting) Simulation.Events.After(0, () => WhenRunning(action));
        _waiting.Clear();
    }

    /// <summary>Runs an action now, or when the process resumes.</summary>
    public void WhenRunning(Action action)
    {
        if (IsPaused) _waiting.Add(action);
        else action();
    }

    /// <summary>Passes a client's request to the coordinator.</summary>
    public void Coordinate(Call call, ClientRequest request, long remainingMilliseconds, Action<ClientReply> reply)
    {
        if (!Simulation.IsModelled)
        {
            request = (ClientRequest)Simulation.Alter(this, request);
            Start(null, request, remainingMilliseconds, response => reply(BuggyTokens.Alter(this, call.Key, response)));
            return;
        }

        var key = request.Key.ToArray();
        var attempt = new Attempt(call, request with { Key = key }, this);
        call.Attempts.Add(attempt);
        _attempts.Add(key, attempt);
        Simulation.Checker.Began(attempt);
        Start(attempt, attempt.Request, remainingMilliseconds, reply);
    }

    /// <summary>Passes a request that the checker does not track, such as a listing, to the coordinator.</summary>
    public void Coordinate(IProtocolMessage request, long remainingMilliseconds, Action<ClientReply> reply) =>
        Start(null, request, remainingMilliseconds, reply);

    void ICoordinatorPort.Send(ReplicaId replica, ulong number, ReplicaRequest request, long deadline, long ringEpoch)
    {
        _open.Add(number, replica);
        if (Simulation.Bug == PlantedBug.OperationReusedTooEarly)
        {
            foreach (var read in Coordinator.Operations.InFlight.OfType<ReadOperation>()) read.PendingRequests.Clear();
        }

        var attempt = AttemptOf(request);
        if (request is AssignDotRequest && attempt is { Made: not null })
        {
            // The write requests a new dot that supersedes the versions it has discovered.
            attempt.Acknowledged.Clear();
            foreach (var (met, knows) in attempt.Unseen) attempt.Answers[met] = attempt.Answers.GetValueOrDefault(met) is { } before ? before.Union(knows ?? DotSet.Empty) : knows;
            attempt.Unseen.Clear();
        }

        if (request is AssignDotRequest dotRequest && Simulation.IsModelled)
        {
            // Responses to earlier requests are ignored from here on.
            attempt!.Turn++;
            attempt.DotRequestNumber = number;
            attempt.Past = Simulation.Checker.AsksForDot(attempt, dotRequest);
        }

        var known = (request is ReplicaStore store ? Disk.KnownTo(store.Record) : null) ?? attempt?.Made ?? attempt?.Read ?? DotSet.Empty;
        var sent = new Sent { Attempt = attempt, Turn = attempt?.Turn ?? 0, Known = [known] };
        var other = Simulation.NodeOf(StandInFor(replica, request));
        if (other == this)
        {
            Later(Simulation.Chance.Between(10, 500), () => Replica.Handle(
                request, attempt, known, (reply, answered) => Later(10, () => Answered(number, this, sent, reply, answered)), ringEpoch, deadline - Coordinator.Now));
        }
        else if (!IsReachable(replica) && other.Id == replica)
        {
            Later(10, () => Answered(number, other, sent, new ReplicaRefusal(RefusalReason.Unreachable, "no lane"), null));
        }
        else
        {
            LaneTo(other).Ask(SimAsker.Coordinator, number, request, deadline, ringEpoch, sent);
        }
    }

    /// <summary>Handles a response from a peer or from the lane itself.</summary>
    public void Answered(SimAsker caller, ulong number, SimNode from, Sent sent, IProtocolMessage answer)
    {
        if (caller == SimAsker.Router) Router.OnResponse(number, answer);
        else if (caller == SimAsker.Coordinator) Answered(number, from, sent, (ReplicaReply)answer, sent.Answered);
        else if (caller == SimAsker.Watch) Watches!.OnResponse(number, answer);
        else _handoff!.Answered(number, (ReplicaReply)answer);
    }

    bool ICoordinatorPort.TryReadCached(RowId row, long ringEpoch, out CachedRecord record)
    {
        if (!Replica.TryReadCached(row, ringEpoch, out record)) return false;
        Simulation.Checker.Cover("cached local read");
        if (AttemptOf(new ReplicaRead(row.Key)) is { IsFinished: false, HasAskedForDot: false } attempt)
            Read(attempt, this, Disk.RowOf(row.ToRowKey())?.Known);
        return true;
    }

    void ICoordinatorPort.Reply(ulong ticket, ClientReply reply)
    {
        reply = DeferredReply.Expand(reply);
        if (!_tickets.Remove(ticket, out var waiting))
            throw new SimulationFault($"{this} responded to unknown ticket {ticket}: {reply}.");
        if (waiting.Attempt is not null) Simulation.Checker.Answers(waiting.Attempt, reply);
        if (reply is Overloaded { Reason: OverloadReason.HotKey } && waiting.Request is WriteRequest shed) OnShed(shed);
        waiting.Reply(reply);
    }

    public override string ToString() => Name;

    private void Start(Attempt? attempt, IProtocolMessage request, long remainingMilliseconds, Action<ClientReply> reply)
    {
        var ticket = ++_lastTicket;
        _tickets.Add(ticket, (attempt, request, reply));
        var running = Coordinator.Count;
        Queue.Add(ticket, request, Coordinator.Now + remainingMilliseconds);
        var isWaiting = Coordinator.Count == running && _tickets.ContainsKey(ticket);
        if (isWaiting && request is WriteRequest && Queue.HasPacedRequests) Simulation.Checker.Cover("write paced");
        Queue.Advance();
        Sweep();
    }

    private void OnShed(WriteRequest write)
    {
        Simulation.Checker.Cover("paced write rejected");
        if (Simulation.Bug != PlantedBug.ShedWriteRunsAnyway) return;
        Later(10, () =>
        {
            _tickets.Add(++_lastTicket, (null, new Get(write.Key), _ => { }));
            Coordinator.Start(_lastTicket, write, Coordinator.Now + 250);
        });
    }

    private void Answered(ulong number, SimNode from, Sent sent, ReplicaReply reply, DotSet? known)
    {
        var (attempt, turn) = (sent.Attempt, sent.Turn);
        if (!_open.ContainsKey(number)) return;
        if (reply is not DotAssigned) _open.Remove(number);
        // If the key changed during the condition check, the write reads again and adds to what it knew. After a purge it discards its
        // earlier reads.
        if (reply is ReplicaRefusal { Reason: RefusalReason.Changed or RefusalReason.StalePurge } refusal && attempt?.DotRequestNumber == number)
        {
            attempt.HasAskedForDot = false;
            if (refusal.Reason == RefusalReason.StalePurge) attempt.Answers.Clear();
        }

        if (reply is ReplicaRecord && attempt is { IsFinished: false, HasAskedForDot: false } && attempt.Turn == turn && IsAwaited(attempt, number))
            Read(attempt, from, known);
        if (reply is DotAssigned assigned && attempt is not null) (attempt.Record, attempt.IsRepeat) = (assigned.Record, assigned.IsRepeat);
        // Versions that the write finds in its local replica, when rereading for owners that have purged, also count as discovered.
        if (from == this && number > attempt?.DotRequestNumber && attempt is { IsFinished: false, Record: { } made } && reply is ReplicaRecord { Record.IsEmpty: false } held
            && RecordMerge.HasUnseen(made, RecordCodec.Decode(held.Record)))
            attempt.Meets(from, known);
        if (reply is ReplicaStored stored && attempt is { IsFinished: false } && attempt.Turn == turn)
        {
            attempt.Acknowledged.Add(from);
            if (!stored.Unseen.IsEmpty) attempt.Meets(from, known);
        }

        if (Simulation.Bug == PlantedBug.ListingPassesShortPage && reply is ReplicaKeys keys) reply = keys with { IsEnd = true };
        Queue.OnResponse(number, reply);
        Queue.Advance();
    }

    /// <summary>A conditional write abandons its read if the key is locked.</summary>
    private bool IsAwaited(Attempt attempt, ulong number) => attempt.Request is not WriteRequest { Condition.IsExact: true }
        || Coordinator.Operations.InFlight.Any(operation => operation.PendingRequests.Contains(number));

    private static void Read(Attempt attempt, SimNode from, DotSet? known) =>
        attempt.Answers[from] = attempt.Answers.GetValueOrDefault(from) is { } before ? before.Union(known ?? DotSet.Empty) : known;

    private Attempt? AttemptOf(ReplicaRequest request)
    {
        var key = request switch
        {
            ReplicaRead read => read.Key,
            ReplicaStore store => store.Key,
            AssignDotRequest dotRequest => dotRequest.Key,
            StoreHintsRequest keep => keep.Store.Key,
            HintSettled settled => settled.Key,
            _ => default,
        };
        Attempt? Known(byte[] bytes) => _attempts.TryGetValue(bytes, out var attempt) ? attempt : null;
        return MemoryMarshal.TryGetArray(key, out var array) && array.Array is { Length: > 0 } bytes ? Known(bytes) : null;
    }

    /// <summary>Planted bugs: redirect a read of an unreachable owner to a fallback node, or a read of any index to this node.</summary>
    private ReplicaId StandInFor(ReplicaId replica, ReplicaRequest request) =>
        Simulation.Bug == PlantedBug.FallbackSpeaksForOwner && request is ReplicaRead read && !IsReachable(replica)
            ? Simulation.Ring.FallbacksOf(Simulation.Ring.PartitionOf(Token.Of(read.Key.Span)), localDataCenter: "").FirstOrDefault()?.ReplicaId ?? replica
            : Simulation.Bug == PlantedBug.OwnIndexSpeaksForAll && request is ReplicaKeyScan ? Id
            : replica;

    /// <summary>Checks deadlines periodically while requests are in flight.</summary>
    public void Sweep()
    {
        if (_isSweeping || (Router.IsIdle && Queue.IsIdle)) return;
        _isSweeping = true;
        Later(SweepMicroseconds, () =>
        {
            _isSweeping = false;
            Router.Sweep();
            Queue.Sweep();
            Queue.Advance();
            Sweep();
        });
    }

    private void End()
    {
        IsUp = false;
        IsPaused = false;
        _waiting.Clear();
        Incarnation++;
        _tickets.Clear();
        _open.Clear();
        _isSweeping = false;
        HeardFrom.Clear();
        _lanes.Clear();
        Simulation.Network.Disconnect(this);
    }
}
