using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Runs client requests against the replicas of their keys, as one <see cref="Operation"/> per request.</summary>
/// <remarks>
/// <para>The coordinator has no threads, sockets or timers: an actor drives it in production, and the simulation drives it from a seed. It
/// is not thread-safe.</para>
/// <para>At most <see cref="CoordinatorEnvironment.RequestLimit"/> client requests are in flight. Up to four times as many writes may
/// continue in the background after their response, waiting for the remaining replicas.</para>
/// </remarks>
internal sealed class Coordinator : IRegisterPort
{
    private const int RepairLimit = 1_024;
    private const long RepairMilliseconds = 1_000;
    private const long ProbeMilliseconds = 60_000;

    private static readonly ReplicaRefusal ConnectionLost = new(RefusalReason.Unreachable, "the connection was lost");

    private readonly ICoordinatorPort _port;
    private readonly Dictionary<ulong, PendingReplicaRequest> _pending = [];

    private readonly SlowReplicaProbes _probes;

    /// <summary>
    /// Read repairs in flight, kept only to learn of a newer purge from a rejection. Entries may be dropped: a later request learns the
    /// same.
    /// </summary>
    private readonly Dictionary<ulong, (Token Token, long Deadline)> _repairs = [];

    /// <summary>A sample of the requests to each peer, which shows when the peer stops responding.</summary>
    private readonly AwaitedResponses _samples = new();

    private readonly LostRequests _lost = new();
    private readonly List<Operation> _due = [];
    private readonly RecentLatencies _readLatencies = new();
    private RegisterCoordinator? _registers;
    private IndexQuorums? _indexQuorums;
    private Ring? _ring;
    private ulong _lastNumber;

    public Coordinator(CoordinatorEnvironment environment, ICoordinatorPort port)
    {
        Environment = environment;
        _port = port;
        _probes = new SlowReplicaProbes(environment.Ranking, SendProbe);
        Hedging = new HedgePolicy(environment.HedgeFloorMilliseconds);
        Operations = new ActiveOperations(this, poolLimit: environment.RequestLimit);
        Spans = new CoordinatorSpans(environment.Meters.Tracer);
    }

    /// <summary>A replica request in flight, with the ring epoch under which it was sent.</summary>
    private readonly record struct PendingReplicaRequest(
        Operation Operation, ReplicaId Replica, ReplicaRequest Request, long Deadline, long SentAt, long RingEpoch)
    {
        /// <summary>True until the local replica allows the request to be sent (<see cref="OutgoingRecords"/>).</summary>
        public bool IsHeld { get; init; }
    }

    public CoordinatorEnvironment Environment { get; }

    public ActiveOperations Operations { get; }

    /// <summary>The port begins and ends the spans.</summary>
    public CoordinatorSpans Spans { get; }

    /// <summary>The current ring; null until the cluster has formed. Setting it notifies the operations in flight.</summary>
    public Ring? Ring
    {
        get => _ring;
        set
        {
            if (value?.Epoch != _ring?.Epoch) RingAdoptedAt = Now;
            _ring = value;
            if (value is null) return;
            if (_registers is null) _registers = new RegisterCoordinator(Environment.CreateRegisterEnvironment(), this, value);
            else _registers.Ring = value;
            foreach (var operation in Operations.InFlight.ToList()) operation.UseRing(value);
        }
    }

    /// <summary>When <see cref="Ring"/> last changed, in monotonic milliseconds.</summary>
    public long RingAdoptedAt { get; private set; }

    /// <summary>When a write without a majority last requested a dot, in monotonic milliseconds (<see cref="OverdueWrites"/>).</summary>
    public long LastMinorityWriteAt { get; set; } = long.MinValue;

    /// <summary>
    /// Runs CASPaxos for strong keys, each of which is a replicated <see cref="Register"/>. It exists once there is a ring.
    /// </summary>
    public RegisterCoordinator Registers
    {
        get
        {
            Invariant.Assert(_registers is not null);
            return _registers;
        }
    }

    /// <summary>Client requests that are waiting for a response.</summary>
    public int Count { get; private set; }

    /// <summary>Writes that have responded and are still replicating.</summary>
    public int BackgroundCount { get; private set; }

    /// <summary>True if <see cref="Sweep"/> has nothing to do.</summary>
    public bool IsIdle => Operations.InFlight.Count == 0 && _registers is not { DueAt: < long.MaxValue };

    /// <summary>True if further writes must store hints at once instead of waiting for their remaining replicas.</summary>
    public bool IsBackgroundFull => BackgroundCount >= 4 * Environment.RequestLimit;

    /// <summary>True if responses are probably slow because of load, which extra replica requests would make worse.</summary>
    public bool IsBusy => Count > Environment.RequestLimit / 2;

    /// <summary>How long a read waits before it is also sent to another replica. Hedging is off while <see cref="IsBusy"/>.</summary>
    public long HedgeAfterMilliseconds => IsBusy
        ? long.MaxValue
        : Math.Max(Environment.HedgeAfterMilliseconds, _readLatencies.P95);

    /// <summary>Hedges a few reads sooner than <see cref="HedgeAfterMilliseconds"/>.</summary>
    public HedgePolicy Hedging { get; }

    public PeerRanking Ranking => Environment.Ranking;

    /// <summary>Monotonic milliseconds.</summary>
    public long Now => Monotonic.Milliseconds(Environment.Time);

    /// <summary>Starts a client request.</summary>
    /// <param name="ticket">Returned with the response; unique among the requests in flight.</param>
    /// <param name="request">A <see cref="ClientRequest"/>, a vector of reads or steps, a listing, a scan, or a watch's read.</param>
    /// <param name="deadline">Monotonic milliseconds.</param>
    public void Start(ulong ticket, IProtocolMessage request, long deadline)
    {
        if (Ring is null)
        {
            _port.Reply(ticket, new NotReady("it has no ring yet"));
            return;
        }

        // Reject expired requests too, or an overloaded node would work on nothing else. Overloaded tells the client that nothing was
        // written.
        if ((Count >= Environment.RequestLimit && !Admission.IsExempt(request)) || Now >= deadline)
        {
            _port.Reply(ticket, Overloaded.Of(Now >= deadline ? OverloadReason.Expired : OverloadReason.Requests));
            return;
        }

        // The key's prefix rule may have changed since the router checked it.
        if (RequestCheck.ValidateRule(request, Ring) is { } failure)
        {
            _port.Reply(ticket, failure);
            return;
        }

        // The key has become strong since the request was prepared for an ordinary key.
        if (request is WriteRequest routed && !FitsStrongKey(routed) && Ring.Conflicts.IsStrong(routed.Key.Span))
        {
            _port.Reply(ticket, new StaleRing(Ring.Epoch));
            return;
        }

        if (request is QueryIndex named && named.ValidateTarget(QueryOperation.IndexOf(Ring, named)) is { } invalid)
        {
            _port.Reply(ticket, invalid);
            return;
        }

        Operation operation = request switch
        {
            ClientRequest strong when Ring.Conflicts.IsStrong(strong.Key.Span) => new StrongOperation(this, ticket, Ring, deadline, strong),
            Get get => Operations.Reads.Take().Reset(ticket, Ring, deadline, get),
            WriteRequest retry when RetryLookupOperation.IsNeeded(this, retry, Ring) =>
                new RetryLookupOperation(this, ticket, Ring, deadline, retry),
            WriteRequest write => Operations.Writes.Take().Reset(ticket, Ring, deadline, write),
            ListKeys list => new ListOperation(this, ticket, Ring, deadline, list),
            QueryIndex query when QueryOperation.IndexOf(Ring, query) is { } index =>
                new QueryOperation(this, ticket, Ring, deadline, query, index),
            ReadKeys keys => Operations.VectorReads.Take().Reset(ticket, Ring, deadline, keys),
            StepVector steps => new StepVectorOperation(this, ticket, Ring, deadline, steps),
            AgreedRead read => new AgreedReadOperation(this, ticket, Ring, deadline, read),
            ListCandidates list => new CandidateOperation(this, ticket, Ring, deadline, list),
            Scan scan when IndexedScanOperation.IsWorthTrying(scan) => new IndexedScanOperation(this, ticket, Ring, deadline, scan),
            Scan scan => new ScanOperation(this, ticket, Ring, deadline, scan),
            _ => throw new ArgumentException($"{request.GetType()} is not a client request.", nameof(request)),
        };
        Count++;
        Begin(operation);
        _probes.SendIfDue(request, Ring, Now);
        Operations.Recycle();
    }

    /// <summary>Runs a Paxos round for a strong key, so that no earlier proposal can still change its value.</summary>
    /// <param name="key">The key.</param>
    /// <param name="ringEpoch">The oldest ring under which the round may run.</param>
    /// <param name="then">Called with null on success, or with the failure.</param>
    public void Settle(ReadOnlyMemory<byte> key, long ringEpoch, Action<RequestFailure?> then)
    {
        if (Ring is null || Ring.Epoch < ringEpoch) then(new NotReady($"it has not applied ring epoch {ringEpoch} yet"));
        // The key is no longer strong, so no vote on it can be outstanding.
        else if (!Ring.Conflicts.IsStrong(key.Span)) then(null);
        else Registers.Settle(key, then);
    }

    /// <summary>Reads the chosen register of a strong key, under the given ring or a later one.</summary>
    public void ReadRegister(ReadOnlyMemory<byte> key, long ringEpoch, Action<Register?, RequestFailure?> then)
    {
        if (Ring is null || Ring.Epoch < ringEpoch) then(null, new NotReady($"it has not applied ring epoch {ringEpoch} yet"));
        else if (!Ring.Conflicts.IsStrong(key.Span)) then(null, new StaleRing(Ring.Epoch));
        else Registers.ReadRegister(key, then);
    }

    /// <summary>Handles a replica's response to the request with that number, or a local failure to deliver the request.</summary>
    public void OnResponse(ulong number, ReplicaReply reply)
    {
        _samples.TryRemove(number, out _);
        if (number % 2 != 0) Registers.OnResponse(number / 2, reply);
        else Deliver(number, reply);
        Operations.Recycle();
    }

    /// <summary>Fails all requests to a replica whose connection was lost.</summary>
    public void OnPeerLost(ReplicaId replica)
    {
        _registers?.OnPeerLost(replica);
        _probes.OnPeerLost(replica);
        List<ulong> failing = [];
        foreach (var (number, pending) in _pending)
        {
            if (pending.Replica != replica) continue;
            if (pending.Operation.HasResponded && failing.Count >= LostRequests.SmallestBatch) _lost.Add(number);
            else failing.Add(number);
        }

        FailLost(failing);
    }

    /// <summary>Delivers ticks and deadlines. Called every few milliseconds.</summary>
    public void Sweep()
    {
        var now = Now;
        _registers?.Sweep();
        if (!_lost.IsEmpty) FailLost(_lost.TakeBatch());
        var quietSince = now - Environment.QuietAfterMilliseconds(_ring);
        foreach (var sample in _samples.Expire(quietSince)) Environment.ReportQuietPeer(sample.Replica);
        Ranking.Sweep();
        Operations.FindDue(now, _due);
        foreach (var operation in _due)
        {
            if (operation.IsInFlight && now >= operation.Deadline) operation.OnDeadline();
            else if (operation.IsInFlight) operation.OnTick();
            ScheduleCheck(operation, now);
        }

        _due.Clear();
        Operations.Recycle();
    }

    private void FailLost(List<ulong> numbers)
    {
        foreach (var number in numbers) OnResponse(number, ConnectionLost);
    }

    private void Begin(Operation operation)
    {
        Operations.Add(operation);
        operation.Begin();
        ScheduleCheck(operation, Now);
    }

    private static bool FitsStrongKey(WriteRequest write) =>
        RegisterWriters.HasTimestamp(write.WriteId) && write is not MergeableUpdate { Followers.IsEmpty: false };

    private void Deliver(ulong number, ReplicaReply reply)
    {
        // A dot request has two responses: the dot, and the acknowledgment after the sync.
        var isLast = reply is not (DotAssigned or ReplicaRefusal { Reason: RefusalReason.StaleRing });
        PendingReplicaRequest pending;
        if (!(isLast ? _pending.Remove(number, out pending) : _pending.TryGetValue(number, out pending)))
        {
            OnBackgroundResponse(number, reply);
        }
        else if (reply is ReplicaRefusal { Reason: RefusalReason.StaleRing })
        {
            OnStaleRing(number, pending);
        }
        else if (pending.IsHeld && reply is ReplicaStored)
        {
            Transmit(number, pending with { IsHeld = false });
        }
        else
        {
            if (reply is ReplicaRecord) Ranking.RecordLatency(pending.Replica, Now - pending.SentAt);
            RecordDelay(pending);
            if (isLast) pending.Operation.PendingRequests.Remove(number);
            pending.Operation.OnResponse(number, pending.Replica, reply);
        }
    }

    /// <summary>Handles the response to a probe or a read repair, and ignores the response to a canceled request.</summary>
    private void OnBackgroundResponse(ulong number, ReplicaReply reply)
    {
        _probes.OnResponse(number, reply, Now);
        Ranking.OnLateResponse(ReadSender.Coordinator, number, reply);
        if (_repairs.Remove(number, out var repair) && reply is ReplicaRefusal { Reason: RefusalReason.StalePurge } stale)
            Environment.AdoptPurge(repair.Token, stale.PurgeNumber);
    }

    /// <summary>
    /// A replica rejected a request because it has a newer ring. If this node has that ring, the request is resent at once. Otherwise it
    /// stays pending until the ring arrives or the replica is lost.
    /// </summary>
    private void OnStaleRing(ulong number, PendingReplicaRequest pending)
    {
        if (pending.Operation.RingEpoch > pending.RingEpoch || Ring!.Epoch <= pending.RingEpoch)
        {
            pending.Operation.OnStaleRing();
            return;
        }

        // The new ring has the same owners for this key; otherwise the operation would have moved to it.
        Dispatch(number, pending with { RingEpoch = Ring.Epoch });
    }

    /// <summary>All requests of operations pass through here, so no record leaves without its stray mark.</summary>
    private void Dispatch(ulong number, in PendingReplicaRequest pending)
    {
        if (OutgoingRecords.PrerequisiteOf(Environment, pending.Replica, pending.Request) is { } prerequisite)
        {
            _pending[number] = pending with { IsHeld = true };
            _port.Send(Environment.Self, number, prerequisite, pending.Deadline, pending.RingEpoch);
        }
        else
        {
            Transmit(number, pending);
        }
    }

    private void Transmit(ulong number, in PendingReplicaRequest pending)
    {
        _pending[number] = pending;
        SendSampled(pending.Replica, number, Spans.Attach(pending.Operation.Ticket, pending.Request), pending.Deadline, pending.RingEpoch);
    }

    /// <summary>Ticks twice per hedging delay, so that a slow response is noticed at most half a delay late.</summary>
    private void ScheduleCheck(Operation operation, long now)
    {
        var tickAt = now + Math.Max(1, Environment.HedgeAfterMilliseconds / (operation is ReadOperation ? 20 : 2));
        operation.CheckAt = operation.HasResponded ? operation.Deadline : Math.Min(operation.Deadline, Math.Min(tickAt, operation.WakeAt));
    }

    private ulong NewNumber() => _lastNumber += 2;

    /// <summary>Requests for strong keys have odd numbers, and all others even numbers.</summary>
    void IRegisterPort.Send(ReplicaId replica, ulong number, ReplicaRequest request, long deadline, long ringEpoch) =>
        SendSampled(replica, number * 2 + 1, Spans.AttachToRound(request), deadline, ringEpoch);

    private void SendSampled(ReplicaId replica, ulong number, ReplicaRequest request, long deadline, long ringEpoch)
    {
        if (replica != Environment.Self && !_samples.Contains(replica)) _samples.TryAdd(replica, number, Now);
        _port.Send(replica, number, request, deadline, ringEpoch);
    }

    /// <summary>The quorums of a listing. The latest are cached, because computing them visits every partition.</summary>
    internal IndexQuorums IndexQuorumsOf(Ring ring, Consistency level) =>
        _indexQuorums is { } cached && ReferenceEquals(cached.Ring, ring) && cached.Level == level
            ? cached
            : _indexQuorums = new IndexQuorums(ring, level, Environment.Self);

    internal void RecordReadLatency(long milliseconds) => _readLatencies.Add(milliseconds);

    /// <inheritdoc cref="ICoordinatorPort.TryReadCached"/>
    internal bool TryReadCached(Operation operation, RowId row, out CachedRecord record) =>
        _port.TryReadCached(row, operation.RingEpoch, out record);

    internal ulong Send(Operation operation, ReplicaId replica, ReplicaRequest request) =>
        Send(operation, replica, request, operation.Deadline);

    /// <summary>Sends a request to a replica on behalf of an operation.</summary>
    /// <returns>The request number, which the response carries.</returns>
    internal ulong Send(Operation operation, ReplicaId replica, ReplicaRequest request, long deadline)
    {
        if (!operation.IsInFlight) return 0;
        var number = NewNumber();
        operation.PendingRequests.Add(number);
        Dispatch(number, new PendingReplicaRequest(operation, replica, request, deadline, Now, operation.RingEpoch));
        return number;
    }

    private ulong SendProbe(ReplicaId replica, ReplicaRead read)
    {
        var number = NewNumber();
        _port.Send(replica, number, read, Now + ProbeMilliseconds, Ring!.Epoch);
        return number;
    }

    /// <summary>A replica delays a request only until the client has its response.</summary>
    private void RecordDelay(in PendingReplicaRequest pending)
    {
        if (!pending.Operation.HasResponded)
            Environment.Meters.Delays.Record(DelayKind.Replica, pending.Request, Now - pending.SentAt, pending.Replica);
    }

    /// <summary>A read has ended without this request. It must still be measured, or a slow replica would never be detected.</summary>
    private void OnOvertaken(ulong number, in PendingReplicaRequest pending)
    {
        var age = Now - pending.SentAt;
        if (age >= Environment.HedgeAfterMilliseconds && age >= ReplicaSpeeds.MinimumSlowMilliseconds)
            Ranking.RecordLatency(pending.Replica, age);
        else if (age >= Hedging.DelayMilliseconds)
            Ranking.OnOvertaken(pending.Replica, ReadSender.Coordinator, number, pending.SentAt);
    }

    /// <summary>Forgets an operation's pending requests, so that their responses are ignored. The replicas still execute them.</summary>
    internal void CancelRequests(Operation operation)
    {
        foreach (var number in operation.PendingRequests)
        {
            if (!_pending.Remove(number, out var pending)) continue;
            RecordDelay(pending);
            if (operation is ReadOperation or AgreedReadOperation && pending.Request is ReplicaRead) OnOvertaken(number, pending);
        }

        operation.PendingRequests.Clear();
    }

    /// <summary>
    /// Sends a merged record to a stale replica in the background. If the replica rejects it because of a newer purge, this node adopts
    /// that purge number for later reads.
    /// </summary>
    internal void SendReadRepair(ReplicaId replica, Token token, ReplicaStore store, long ringEpoch)
    {
        var (number, deadline) = (NewNumber(), Now + RepairMilliseconds);
        if (_repairs.Count >= RepairLimit)
        {
            foreach (var expired in _repairs.Where(repair => repair.Value.Deadline <= Now).Select(repair => repair.Key).ToList())
                _repairs.Remove(expired);
        }

        if (_repairs.Count < RepairLimit) _repairs.Add(number, (token, deadline));
        _port.Send(replica, number, store, deadline, ringEpoch);
    }

    internal void SendOneWay(ReplicaId replica, ReplicaRequest request, long ringEpoch) =>
        _port.Send(replica, NewNumber(), request, Now + 1000, ringEpoch);

    /// <summary>Responds to the client. The operation continues in the background until <see cref="EndBackground"/>.</summary>
    internal void Respond(Operation operation, ClientReply reply)
    {
        if (!operation.IsInFlight || operation.HasResponded) return;
        operation.HasResponded = true;
        Count--;
        BackgroundCount++;
        _port.Reply(operation.Ticket, reply);
    }

    /// <summary>Passes a client request from one operation to the next.</summary>
    internal void Continue(Operation finished, Operation next)
    {
        if (!finished.IsInFlight) return;
        Operations.Remove(finished);
        Begin(next);
    }

    /// <summary>Ends an operation that has already responded.</summary>
    internal void EndBackground(Operation operation)
    {
        if (!operation.IsInFlight) return;
        Operations.Remove(operation);
        BackgroundCount--;
        CancelRequests(operation);
    }

    /// <summary>Responds to the client and ends the operation.</summary>
    internal void RespondAndEnd(Operation operation, ClientReply reply)
    {
        if (!operation.IsInFlight) return;
        Operations.Remove(operation);
        Count--;
        CancelRequests(operation);
        _port.Reply(operation.Ticket, reply);
    }
}
