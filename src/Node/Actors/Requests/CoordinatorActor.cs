using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Coordinates client requests for keys that this node owns. The <see cref="Coordinator"/> decides what to send to each replica; this actor
/// delivers the messages to stores and lanes, and runs the timer. There is one per event loop, and each handles many requests concurrently.
/// </summary>
/// <remarks>
/// <code>
/// CoordinatorWork   a new request            -> WorkResponse(ClientReply) to its sender; it may wait in the CoordinatorQueue
/// WorkResponse      a replica response       -> the operation that sent the request
/// Batch             of either
/// SettleRegister    from partition moves and strong key rebuilds
/// ReadRegister      from backups
/// RingChanged       applies to new requests, and to those whose owners have changed
/// PeerLost          fails the requests in flight to that peer
/// Sweep             checks deadlines and slow replicas, every 5 ms while there are requests
/// </code>
/// </remarks>
internal sealed class CoordinatorActor : ActorBase, ICoordinatorPort
{
    private const int PrefetchedReads = 16;

    private static readonly TimeSpan WarningInterval = TimeSpan.FromSeconds(10);

    private readonly ulong _mark;
    private readonly NodeContext _node;
    private readonly Traffic _traffic;
    private readonly RequestPath _path;
    private readonly Coordinator _coordinator;
    private readonly Dictionary<ulong, (IActorRef Sender, ulong Number, IProtocolMessage Request, long StartedAt)> _clients = [];
    private readonly CoordinatorQueue _queue;
    private readonly RecentLoad.Part _load;
    private readonly ReplicaTimer _replicaTimer;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly IActorRef _self;
    private readonly ReplicaSender _replicas;
    private readonly RelaySender _relays;
    private readonly Outgoing<WorkResponse> _toClients = new();
    private readonly Sweeper<Sweep> _sweeper = new(TimeSpan.FromMilliseconds(5));
    private ulong _lastTicket;
    private long _lastWarning = long.MinValue / 2;

    /// <summary>Creates a coordinator.</summary>
    /// <param name="loop">Its event loop.</param>
    /// <param name="node">This node.</param>
    /// <param name="traffic">Admission control and load statistics.</param>
    /// <param name="path">The node's stores and lanes.</param>
    public CoordinatorActor(int loop, NodeContext node, Traffic traffic, RequestPath path)
    {
        _mark = traffic.NewMark(path.Senders.Register(Self));
        _node = node;
        _traffic = traffic;
        _path = path;
        _self = Self;
        _replicas = new ReplicaSender(path, node.Self, _self, loop);
        var pipeline = path.Pipelines[loop];
        _relays = _replicas.UseRelays(pipeline.CreateRelays);
        _load = traffic.Load.NewPart();
        _replicaTimer = new ReplicaTimer(node.Meters.ReplicaDuration, node.Time);
        _queue = pipeline.CreateCoordinator(this, ticket => _clients.GetValueOrDefault(ticket).Request);
        _coordinator = _queue.Coordinator;
    }

    private sealed class Sweep : IDeadLetterSuppression;

    public static Props Props(int loop, NodeContext node, Traffic traffic, RequestPath path) =>
        Akka.Actor.Props.Create(() => new CoordinatorActor(loop, node, traffic, path));

    /// <inheritdoc/>
    public void Send(ReplicaId replica, ulong number, ReplicaRequest request, long deadline, long ringEpoch)
    {
        _replicaTimer.Begin(number, replica == _node.Self);
        _replicas.Enqueue(replica, _mark | number, request, deadline, ringEpoch);
    }

    /// <inheritdoc/>
    public bool TryReadCached(RowId row, long ringEpoch, out CachedRecord record)
    {
        record = default;
        return _path.ReplicaOnThisLoop(row.Token)?.TryReadCached(row, ringEpoch, out record) == true;
    }

    /// <inheritdoc/>
    public void Reply(ulong ticket, ClientReply reply)
    {
        _coordinator.Spans.End(ticket, reply);
        if (_clients.Remove(ticket, out var client))
        {
            _toClients.Add(client.Sender, new WorkResponse(client.Number, reply));
            for (var count = RequestsAnsweredBy(reply); count > 0; count--) Measure(KindOf(client.Request), client.StartedAt, reply);
        }

        if (reply is not PlainReply) Warn(reply);
    }

    /// <inheritdoc/>
    protected override bool Receive(object message)
    {
        switch (message)
        {
            case Batch<WorkResponse> batch:
                foreach (var response in batch.Span) OnResponse(response);
                batch.Dispose();
                break;
            case WorkResponse response:
                OnResponse(response);
                break;
            case Batch<CoordinatorWork> batch:
                OnWork(batch.Span);
                batch.Dispose();
                break;
            case CoordinatorWork work:
                OnWork([work]);
                break;
            case SettleRegister settle:
                _coordinator.Settle(settle.Key, settle.RingEpoch, settle.Settled.SetResult);
                break;
            case ReadRegister read:
                _coordinator.ReadRegister(read.Key, read.RingEpoch, read.Then);
                break;
            case RoutedRead routed:
                routed.Then(routed.Reply);
                break;
            case Sweep:
                _sweeper.End();
                _queue.Sweep();
                _relays.Sweep();
                break;
            case RingChanged changed:
                _queue.Ring = changed.Ring;
                break;
            case PeerLost lost:
                _relays.OnPeerLost(lost.Replica);
                _coordinator.OnPeerLost(lost.Replica);
                break;
            default:
                return false;
        }

        _queue.Advance();
        _replicas.Flush();
        _toClients.Flush(_self);
        if (!_queue.IsIdle || !_relays.IsIdle) _sweeper.Begin(Context);
        return true;
    }

    /// <inheritdoc/>
    protected override void PostStop() => _traffic.Load.Remove(_load);

    /// <inheritdoc/>
    protected override void PreRestart(Exception reason, object message)
    {
        _log.Error(reason, "A coordinator failed while handling {0}. Its {1} requests fail with a timeout", message, _clients.Count);
        foreach (var client in _clients.Values) client.Sender.Tell(new WorkResponse(client.Number, new RequestTimeout(0, 0)), _self);
        base.PreRestart(reason, message);
    }

    private void OnWork(ReadOnlySpan<CoordinatorWork> requests)
    {
        var (sender, now) = (Sender, _node.Time.GetTimestamp());
        for (var next = 0; next < requests.Length; next++)
        {
            if (next % PrefetchedReads == 0) PrefetchRows(requests.Slice(next, Math.Min(PrefetchedReads, requests.Length - next)));
            var work = requests[next];
            var ticket = ++_lastTicket;
            if (ticket % HotKeys.SampledOneIn == 0 && work.Request is ClientRequest request) _traffic.HotKeys.Note(request.Key);
            if (work.Request is ReadKeys vector) SampleKeys(vector.Keys, static key => key);
            if (work.Request is StepVector steps) SampleKeys(steps.Steps, static step => step.Key);
            _clients.Add(ticket, (sender, work.Number, work.Request, now));
            _coordinator.Spans.Begin(ticket, work.Request);
            _queue.Add(ticket, work.Request, work.Deadline);
        }
    }

    private static RequestKind KindOf(IProtocolMessage request) => request switch
    {
        Get or Reserve or ReadKey or ReadKeys or AgreedRead => RequestKind.Get,
        Put or StageIntent or ResolveIntent or StepVector => RequestKind.Put,
        Delete => RequestKind.Delete,
        Add => RequestKind.Add,
        MergeableUpdate => RequestKind.Update,
        Acquire or Release => RequestKind.Lease,
        _ => RequestKind.Scan,
    };

    /// <summary>A read or a step that must be repeated counts only when it is answered.</summary>
    private static int RequestsAnsweredBy(ClientReply reply) => reply switch
    {
        ContendedRead => 0,
        KeysRead keys => keys.Registers.Count(static register => register is not null),
        StepResults steps => steps.Results.Count(static result => result.Outcome is not (StepOutcome.NotApplied or StepOutcome.Unknown)),
        _ => 1,
    };

    /// <summary>Samples at a varying offset, because a fixed one would always hit the same position of equal pipelines.</summary>
    private void SampleKeys<T>(IReadOnlyList<T> vector, Func<T, ReadOnlyMemory<byte>> keyOf)
    {
        for (var index = (int)(_lastTicket % HotKeys.SampledOneIn); index < vector.Count; index += HotKeys.SampledOneIn)
            _traffic.HotKeys.Note(keyOf(vector[index]));
    }

    /// <summary>Overlaps the CPU cache misses of several reads in the row cache.</summary>
    private void PrefetchRows(ReadOnlySpan<CoordinatorWork> requests)
    {
        Span<Token> tokens = stackalloc Token[PrefetchedReads];
        var count = 0;
        foreach (var work in requests)
        {
            if (work.Request is Get get) tokens[count++] = Token.Of(get.Key.Span);
        }

        foreach (var token in tokens[..count]) _path.ReplicaOnThisLoop(token)?.Cache.PrefetchBucket(token);
        foreach (var token in tokens[..count]) _path.ReplicaOnThisLoop(token)?.Cache.PrefetchEntry(token);
    }

    private void Measure(RequestKind kind, long startedAt, ClientReply reply)
    {
        var now = _node.Time.GetTimestamp();
        _load.Add(kind is not (RequestKind.Get or RequestKind.Scan), startedAt, now);
        _node.Meters.Requests.Record(kind, reply, _node.Time.GetElapsedTime(startedAt, now));
    }

    /// <summary>
    /// Copies warnings for a writer to the node's log, at most once per <see cref="WarningInterval"/>, because a client that creates too
    /// many siblings does so on every write.
    /// </summary>
    private void Warn(ClientReply reply)
    {
        var warning = reply switch
        {
            WriteDone { Warning: { Length: > 0 } text } => text,
            TooManySiblings or ClockOff => ((RequestFailure)reply).Message,
            _ => "",
        };
        if (warning.Length == 0 || _coordinator.Now - _lastWarning < WarningInterval.TotalMilliseconds) return;
        _lastWarning = _coordinator.Now;
        _log.Warning(warning);
    }

    private void OnResponse(WorkResponse response)
    {
        if (!SenderMark.IsOf(response.Number, _mark) || _relays.TryConsume(response.Number, response.Message)) return;
        var number = SenderMark.CountOf(response.Number);
        var reply = (ReplicaReply)response.Message;
        _replicaTimer.End(number);
        _queue.OnResponse(number, reply);
    }
}
