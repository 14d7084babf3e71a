using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>How a <see cref="Coordinator"/> reaches replicas and clients. Nothing here blocks or throws.</summary>
internal interface ICoordinatorPort
{
    /// <summary>
    /// Sends a request to a replica, this node's own included. The answer, or a <see cref="ReplicaRefusal"/> made by this node, comes back
    /// through <see cref="Coordinator.Answer"/>; if none comes, the deadline ends the wait. A replica refuses the request if its ring is newer
    /// than <paramref name="ringEpoch"/> and the partition's owners have changed since.
    /// </summary>
    void Ask(ReplicaId replica, ulong number, ReplicaRequest request, long deadline, long ringEpoch);

    void Reply(ulong ticket, ClientReply reply);
}

/// <summary>What a coordinator knows of the node around it.</summary>
/// <param name="Self">This node's replica.</param>
/// <param name="IsReachable">Whether a replica can be asked now.</param>
/// <param name="IsCatchingUp">Whether this node may lack writes of a token that other nodes took while it was away.</param>
/// <param name="Time">The clock, for deadlines and expiry.</param>
/// <param name="ValueBytesLimit">The most bytes that a value may have.</param>
/// <param name="RequestLimit">The most requests under way at a time.</param>
/// <param name="HedgeAfterMilliseconds">
/// A read asks one more replica if an answer takes longer than this and longer than 95 % of the latest reads. From 1.
/// </param>
internal sealed record CoordinatorEnvironment(
    ReplicaId Self,
    Func<ReplicaId, bool> IsReachable,
    Func<Token, bool> IsCatchingUp,
    TimeProvider Time,
    int ValueBytesLimit,
    int RequestLimit,
    long HedgeAfterMilliseconds)
{
    /// <summary>Judges whether this node's clock is good enough for timestamps and expiry.</summary>
    public ClockWatch Clocks { get; init; } = new(Time);

    /// <summary>From how many siblings on writers are warned.</summary>
    public SiblingLimits Siblings { get; init; } = SiblingLimits.Default;

    /// <summary>
    /// How long after a write was sent, and at least until its deadline, an owner may take to acknowledge before a hint is stored for it.
    /// </summary>
    public long HintAfterMilliseconds { get; init; } = 2_000;

    /// <summary>While W is not reached, an owner that has not acknowledged for this long is replaced by the next node of the preference list.</summary>
    public long FallbackAfterMilliseconds { get; init; } = 500;

    /// <summary>Whether this node still has hints for a replica. Such a replica is asked for reads last, so that it has time to catch up.</summary>
    public Func<ReplicaId, bool> IsBehind { get; init; } = _ => false;

    /// <summary>The state of the latest purge of a key's partition, as this node knows it.</summary>
    public Func<Token, PurgeState> PurgeOf { get; init; } = _ => PurgeState.None;

    /// <summary>Adopts a partition's purge number from a replica that refused an older one; durable when it returns.</summary>
    public Action<Token, ulong> AdoptPurge { get; init; } = (_, _) => { };

    /// <summary>Called when a replica has become slow, or fast again, with all replicas that are slow now.</summary>
    public Action<IEnumerable<(ReplicaId Replica, long Milliseconds)>> SpeedChanged { get; init; } = _ => { };

    public NodeMeters Meters { get; init; } = NodeMeters.Unobserved;

    /// <summary>The lowest fencing token for a new lease holder.</summary>
    public ulong MinimumFencingToken { get; init; }

    /// <summary>What the coordinator of strong keys knows.</summary>
    public RegisterEnvironment Registers => new(Self, Process, Time, Clocks, Random)
    {
        IsReachable = IsReachable,
        MinimumFencingToken = MinimumFencingToken,
        HintAfterMilliseconds = HintAfterMilliseconds,
    };

    /// <summary>Random bits, drawn for each coordinator; not 0. They are a part of its ballots for strong keys.</summary>
    public ulong Process { get; init; } = 1;

    /// <summary>For the waits of coordinators that compete for a strong key.</summary>
    public Random Random { get; init; } = Random.Shared;
}

/// <summary>Runs client requests against the replicas of their keys: many at a time, in one table, with one sweep for all deadlines.</summary>
/// <remarks>
/// <para>Plain code without threads, sockets or a clock of its own: an actor moves its messages in production, the simulation moves them from a
/// seed. One thread at a time.</para>
/// <para>Bounds: <see cref="CoordinatorEnvironment.RequestLimit"/> client requests, each with at most a few requests per replica, each until its
/// deadline. In addition four times as many writes that are answered already and wait for their last owners, each for
/// <see cref="CoordinatorEnvironment.HintAfterMilliseconds"/>.</para>
/// </remarks>
internal sealed class Coordinator : IRegisterPort
{
    private const int RepairLimit = 1_024;
    private const long RepairMilliseconds = 1_000;

    private readonly ICoordinatorPort _port;
    private readonly Dictionary<ulong, OpenRequest> _openRequests = [];

    /// <summary>Reads that no client waits for: they measure whether a slow replica still is slow. One for each replica at a time.</summary>
    private readonly Dictionary<ulong, (ReplicaId Replica, long AskedAt)> _probes = [];

    /// <summary>
    /// Read repairs under way, with their keys' tokens: a replica that refuses one may know of a later purge. If there are too many to remember,
    /// or the replica does not answer, a later request finds that out.
    /// </summary>
    private readonly Dictionary<ulong, (Token Token, long Deadline)> _repairs = [];

    /// <summary>When each operation is checked next for late answers and its deadline. One that has ended is dropped when its time comes.</summary>
    private readonly PriorityQueue<Operation, long> _checks = new();

    private readonly RecentLatencies _readLatencies = new();
    private RegisterCoordinator? _registers;
    private Ring? _ring;
    private ulong _lastNumber;

    public Coordinator(CoordinatorEnvironment environment, ICoordinatorPort port)
    {
        Environment = environment;
        _port = port;
    }

    /// <summary>A request to a replica on behalf of an operation, made under the ring with that epoch.</summary>
    private readonly record struct OpenRequest(
        Operation Operation, ReplicaId Replica, ReplicaRequest Request, long Deadline, long AskedAt, long RingEpoch);

    public CoordinatorEnvironment Environment { get; }

    /// <summary>
    /// The ring for operations that begin from now on; null until one is decided. An operation whose owners have changed repeats its current step.
    /// </summary>
    public Ring? Ring
    {
        get => _ring;
        set
        {
            _ring = value;
            if (value is null) return;
            if (_registers is null) _registers = new RegisterCoordinator(Environment.Registers, this, value);
            else _registers.Ring = value;
            foreach (var operation in _checks.UnorderedItems.Select(check => check.Element).ToList()) operation.Use(value);
        }
    }

    /// <summary>Has the owners of strong keys agree. REQUIRES: a ring.</summary>
    public RegisterCoordinator Registers => _registers!;

    /// <summary>Client requests under way that are not answered.</summary>
    public int Count { get; private set; }

    /// <summary>Writes that are answered and still replicating.</summary>
    public int CountBehind { get; private set; }

    /// <summary>True if nothing is under way, so that <see cref="Sweep"/> would do nothing.</summary>
    public bool IsAtRest => _checks.Count == 0 && _registers is not { DueAt: < long.MaxValue };

    /// <summary>True if so many answered writes are still replicating that no more should.</summary>
    public bool IsFullBehind => CountBehind >= 4 * Environment.RequestLimit;

    /// <summary>True while answers are late because of the number of requests; asking more replicas would make it worse.</summary>
    public bool IsBusy => Count > Environment.RequestLimit / 2;

    /// <summary>Milliseconds after which an answer to a read is late; never while <see cref="IsBusy"/>.</summary>
    public long HedgeAfterMilliseconds => IsBusy
        ? long.MaxValue
        : Math.Max(Environment.HedgeAfterMilliseconds, _readLatencies.P95);

    /// <summary>How fast replicas answer reads.</summary>
    public ReplicaSpeeds Speeds { get; } = new();

    /// <summary>Monotonic milliseconds.</summary>
    public long Now => Monotonic.Milliseconds(Environment.Time);

    /// <param name="ticket">Comes back with the answer; unique among the requests under way.</param>
    /// <param name="request">A <see cref="ClientRequest"/> or a <see cref="Scan"/>.</param>
    /// <param name="deadline">Monotonic milliseconds.</param>
    public void Start(ulong ticket, IProtocolMessage request, long deadline)
    {
        if (Ring is null)
        {
            _port.Reply(ticket, new NotReady("it has no ring yet"));
            return;
        }

        // A request whose client no longer waits is not begun: an overloaded node would do nothing else.
        if (Count >= Environment.RequestLimit || Now >= deadline)
        {
            _port.Reply(ticket, new Overloaded(TimeSpan.FromMilliseconds(100)));
            return;
        }

        // The rule may have changed on the way here.
        if (RequestCheck.ValidateRule(request, Ring) is { } fault)
        {
            _port.Reply(ticket, fault);
            return;
        }

        // The router did not know yet that the key is strong, and has given the write an id that registers do not know.
        if (request is WriteRequest { WriteId: var id } named && !RegisterWriters.IsStamp(id) && Ring.Conflicts.IsStrong(named.Key.Span))
        {
            _port.Reply(ticket, new StaleRing(Ring.Epoch));
            return;
        }

        Operation operation = request switch
        {
            ClientRequest strong when Ring.Conflicts.IsStrong(strong.Key.Span) => new StrongOperation(this, ticket, Ring, deadline, strong),
            WriteRequest retry when RetryLookupOperation.IsNeeded(retry, Ring) =>
                new RetryLookupOperation(this, ticket, Ring, deadline, retry),
            WriteRequest write => new WriteOperation(this, ticket, Ring, deadline, write),
            Get get => new ReadOperation(this, ticket, Ring, deadline, get),
            Scan scan => new ScanOperation(this, ticket, Ring, deadline, scan),
            _ => throw new ArgumentException($"{request.GetType()} is no request.", nameof(request)),
        };
        Count++;
        operation.Begin();
        if (operation.IsInFlight) ScheduleCheck(operation, Now);
    }

    /// <summary>Settles a key (<see cref="RegisterCoordinator.Settle"/>), if it is strong.</summary>
    /// <param name="key">The key.</param>
    /// <param name="ringEpoch">The ring under which it must be settled, or a later one.</param>
    /// <param name="then">Called with the reason if that fails, else with null.</param>
    public void Settle(ReadOnlyMemory<byte> key, long ringEpoch, Action<RequestFailure?> then)
    {
        if (Ring is null || Ring.Epoch < ringEpoch) then(new NotReady($"it does not use ring {ringEpoch} yet"));
        // It was strong once. Nobody votes on it any more.
        else if (!Ring.Conflicts.IsStrong(key.Span)) then(null);
        else Registers.Settle(key, then);
    }

    /// <summary>Takes a replica's answer to the request with that number, or a refusal made by this node.</summary>
    public void Answer(ulong number, ReplicaReply reply)
    {
        if (number % 2 != 0)
        {
            Registers.Answer(number / 2, reply);
            return;
        }

        // A MintRequest is answered twice: first with the dot, then when it is synced.
        var isLast = reply is not Minted;
        if (_probes.Remove(number, out var probe) && reply is ReplicaRecord) NoteSpeed(probe.Replica, probe.AskedAt);
        if (_repairs.Remove(number, out var repair) && reply is ReplicaRefusal { Reason: RefusalReason.StalePurge } stale)
            Environment.AdoptPurge(repair.Token, stale.PurgeNumber);
        if (!_openRequests.TryGetValue(number, out var ask)) return;
        if (reply is ReplicaRefusal { Reason: RefusalReason.StaleRing })
        {
            Refused(number, ask);
            return;
        }

        if (reply is ReplicaRecord) NoteSpeed(ask.Replica, ask.AskedAt);
        if (isLast)
        {
            _openRequests.Remove(number);
            ask.Operation.Asks.Remove(number);
        }

        ask.Operation.Answer(number, ask.Replica, reply);
    }

    /// <summary>The lane to a replica was lost: it will not answer what it was asked.</summary>
    public void PeerLost(ReplicaId replica)
    {
        _registers?.PeerLost(replica);
        foreach (var number in _probes.Where(probe => probe.Value.Replica == replica).Select(probe => probe.Key).ToList()) _probes.Remove(number);
        foreach (var number in _openRequests.Where(ask => ask.Value.Replica == replica).Select(ask => ask.Key).ToList())
            Answer(number, new ReplicaRefusal(RefusalReason.Unreachable, "the lane was lost"));
    }

    /// <summary>Handles late answers and deadlines; called every few milliseconds.</summary>
    public void Sweep()
    {
        var now = Now;
        _registers?.Sweep();
        while (_checks.TryPeek(out var operation, out var time) && time <= now)
        {
            _checks.Dequeue();
            if (operation.IsInFlight && now >= operation.Deadline) operation.Expire();
            else if (operation.IsInFlight) operation.Late();
            if (operation.IsInFlight) ScheduleCheck(operation, now);
        }
    }

    /// <summary>
    /// A replica refused a request because its ring is newer. If this node has that ring by now, the replica is asked again at once. If not, the
    /// ring is on its way here, and the request stays open until it comes or the replica is lost.
    /// </summary>
    private void Refused(ulong number, OpenRequest ask)
    {
        if (ask.Operation.RingEpoch > ask.RingEpoch || Ring!.Epoch <= ask.RingEpoch)
        {
            ask.Operation.Stale();
            return;
        }

        // The new ring has the same owners for this key; otherwise the operation would have moved to it.
        _openRequests[number] = ask with { RingEpoch = Ring.Epoch };
        _port.Ask(ask.Replica, number, ask.Request, ask.Deadline, Ring.Epoch);
    }

    /// <summary>
    /// Checks an operation twice within the time after which an answer is late, so that a late answer is noticed at most half that time later.
    /// </summary>
    private void ScheduleCheck(Operation operation, long now) => _checks.Enqueue(
        operation,
        operation.IsAnswered ? operation.Deadline : Math.Min(operation.Deadline, now + Math.Max(1, Environment.HedgeAfterMilliseconds / 2)));

    private ulong NewNumber() => _lastNumber += 2;

    /// <summary>Questions about strong keys have odd numbers, all others even ones.</summary>
    void IRegisterPort.Ask(ReplicaId replica, ulong number, ReplicaRequest request, long deadline, long ringEpoch) =>
        _port.Ask(replica, number * 2 + 1, request, deadline, ringEpoch);

    /// <summary>Notes how long a read has taken.</summary>
    internal void NoteRead(long milliseconds) => _readLatencies.Add(milliseconds);

    internal ulong Ask(Operation operation, ReplicaId replica, ReplicaRequest request) => Ask(operation, replica, request, operation.Deadline);

    /// <summary>Sends a request to a replica on behalf of an operation, with a deadline of its own.</summary>
    /// <returns>The request's number, which its answer will carry.</returns>
    internal ulong Ask(Operation operation, ReplicaId replica, ReplicaRequest request, long deadline)
    {
        if (!operation.IsInFlight) return 0;
        var number = NewNumber();
        _openRequests.Add(number, new OpenRequest(operation, replica, request, deadline, Now, operation.RingEpoch));
        operation.Asks.Add(number);
        _port.Ask(replica, number, request, deadline, operation.RingEpoch);
        return number;
    }

    /// <summary>Sends a slow replica the same read as the others, if it is time to measure it again. No client waits for the answer.</summary>
    internal void Probe(ReplicaId replica, ReadOnlyMemory<byte> key)
    {
        if (!Speeds.IsProbeDue(replica, Now)) return;
        foreach (var (old, probe) in _probes)
        {
            if (probe.Replica != replica) continue;
            // The replica has not even answered the previous probe.
            NoteSpeed(replica, probe.AskedAt);
            _probes.Remove(old);
            break;
        }

        var number = NewNumber();
        _probes.Add(number, (replica, Now));
        _port.Ask(replica, number, new ReplicaRead(key.ToArray()), Now + 60_000, Ring?.Epoch ?? 0);
    }

    private void NoteSpeed(ReplicaId replica, long askedAt)
    {
        if (Speeds.Note(replica, Now - askedAt)) Environment.SpeedChanged(Speeds.Slow);
    }

    /// <summary>Ignores the answers to all requests that an operation has made so far.</summary>
    internal void Disregard(Operation operation)
    {
        foreach (var number in operation.Asks)
        {
            // Another replica was asked instead and answered first. The time that has passed counts for this one, or a slow replica would never be found.
            if (_openRequests.Remove(number, out var ask) && operation is ReadOperation && Now - ask.AskedAt >= ReplicaSpeeds.Factor) NoteSpeed(ask.Replica, ask.AskedAt);
        }

        operation.Asks.Clear();
    }

    /// <summary>
    /// Read repair: sends a record to a replica; no client waits for it. If the replica refuses it because of a later purge, this node adopts
    /// that purge number, so that the next read is made under it.
    /// </summary>
    internal void Repair(ReplicaId replica, Token token, ReplicaStore store, long ringEpoch)
    {
        var (number, deadline) = (NewNumber(), Now + RepairMilliseconds);
        if (_repairs.Count >= RepairLimit)
        {
            foreach (var over in _repairs.Where(repair => repair.Value.Deadline <= Now).Select(repair => repair.Key).ToList()) _repairs.Remove(over);
        }

        if (_repairs.Count < RepairLimit) _repairs.Add(number, (token, deadline));
        _port.Ask(replica, number, store, deadline, ringEpoch);
    }

    /// <summary>Sends a replica a message whose answer is ignored.</summary>
    internal void Tell(ReplicaId replica, ReplicaRequest request, long ringEpoch) =>
        _port.Ask(replica, NewNumber(), request, Now + 1000, ringEpoch);

    /// <summary>Answers the client while the operation goes on, until <see cref="End"/>.</summary>
    internal void Reply(Operation operation, ClientReply reply)
    {
        if (!operation.IsInFlight || operation.IsAnswered) return;
        operation.IsAnswered = true;
        Count--;
        CountBehind++;
        _port.Reply(operation.Ticket, reply);
    }

    /// <summary>Passes a request that is still unanswered from one operation to the next.</summary>
    internal void Continue(Operation finished, Operation next)
    {
        if (!finished.IsInFlight) return;
        finished.IsInFlight = false;
        next.Begin();
        if (next.IsInFlight) ScheduleCheck(next, Now);
    }

    /// <summary>Ends an operation whose client is answered already.</summary>
    internal void End(Operation operation)
    {
        if (!operation.IsInFlight) return;
        operation.IsInFlight = false;
        CountBehind--;
        Disregard(operation);
    }

    /// <summary>Answers the client and ends the operation.</summary>
    internal void Finish(Operation operation, ClientReply reply)
    {
        if (!operation.IsInFlight) return;
        operation.IsInFlight = false;
        Count--;
        Disregard(operation);
        _port.Reply(operation.Ticket, reply);
    }
}
