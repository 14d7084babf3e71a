using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Runs this node's <see cref="WatchHub"/>, and passes the requests of all hubs to this node's <see cref="ChangeLog"/>.
/// </summary>
/// <remarks>
/// <code>
/// Commands                   reads and closes from the WatchHandle      -> a batch or failure for each read
/// ReplicaWork(ChangeRequest) from a lane or this actor                  -> WorkResponse, for a poll as soon as a store commits a change
/// WorkResponse               from a change log, coordinator or router
/// Batch                      of ReplicaWork or WorkResponse
/// RingChanged, PeerLost
/// Tick                       the hub's next timer, and once a second while anything is watched
/// </code>
/// </remarks>
internal sealed class WatchActor : ActorBase, IWatchPort
{
    /// <summary>More responses are completed on the thread pool, so that a large fan-out does not block the event loop.</summary>
    private const int InlineResponses = 32;

    private const long LogSweepMilliseconds = 1_000;

    private readonly WatchEnvironment _environment;
    private readonly WatchHandle _handle;
    private readonly RequestPath _path;
    private readonly ChangeLog _log;
    private readonly WatchHub _hub;
    private readonly IActorRef _self;
    private readonly IActorRef _router;
    private readonly ulong _mark;
    private readonly ReplicaSender _members;
    private readonly Outgoing<CoordinatorWork> _toCoordinators = new();
    private readonly Dictionary<WatchSubscription, Watcher> _watchers = [];
    private List<(WatchSubscription Subscription, WatchCommand Command)> _commands = [];
    private List<(WatchSubscription Subscription, WatchBatch Batch)> _responses = [];
    private long _tickAt = long.MaxValue;
    private long _logSweepAt;

    /// <summary>Creates the actor.</summary>
    /// <param name="parts">The node.</param>
    /// <param name="path">The node's coordinators and lanes.</param>
    /// <param name="router">The node's router.</param>
    public WatchActor(NodeParts parts, RequestPath path, IActorRef router)
    {
        var (node, peers, life) = (parts.Context, parts.Peers, parts.Lifecycle);
        _mark = parts.Traffic.NewMark(path.Senders.Register(Self));
        _handle = parts.Watches;
        _path = path;
        _router = router;
        _log = parts.Disk.Changes;
        _self = Self;
        _members = new ReplicaSender(path, node.Self, _self);
        _environment = new WatchEnvironment(node.Self, node.Settings.Watch, node.Time, Random.Shared, peers.IsReachable)
        {
            IsReachableFrom = (peer, member) => peers.Liveness.IsReachableFrom(peer, member, Monotonic.Milliseconds(node.Time)),
            CheckReadiness = () => life.Phase == NodePhase.Stopping ? new NotReady("it is stopping")
                : node.Ring is null ? new NotReady($"it is waiting for {life.WaitingFor}")
                : null,
            IsClockCorrect = () => node.Clocks.CanCheckExpiry,
            TimeoutMilliseconds = (long)node.Settings.RequestTimeout.TotalMilliseconds,
            ExpiryDelayMilliseconds = node.Clocks.ExpiryDelayMilliseconds,
            Meters = node.Meters,
        };
        _hub = new WatchHub(_environment, this);
        if (node.Ring is { } ring) UseRing(ring);
    }

    private sealed class Commands : IDeadLetterSuppression
    {
        public static Commands Instance { get; } = new();
    }

    private sealed record Tick(long At) : IDeadLetterSuppression;

    public static Props Props(NodeParts parts, RequestPath path, IActorRef router) =>
        Akka.Actor.Props.Create(() => new WatchActor(parts, path, router));

    void IWatchPort.Send(ReplicaId member, ulong number, ChangeRequest request, long deadline) =>
        _members.Enqueue(member, _mark | number, request, deadline, long.MaxValue);

    void IWatchPort.Coordinate(ulong number, IProtocolMessage request, long deadline) =>
        _toCoordinators.Add(_path.CoordinatorOf(Routing.TokenOf(request)!.Value), new CoordinatorWork(_mark | number, request, deadline));

    void IWatchPort.Route(ulong number, Get request) => _router.Tell(new RouterRequest(_mark | number, request, request.Timeout), _self);

    /// <inheritdoc/>
    protected override void PreStart()
    {
        _handle.Attach(() => _self.Tell(Commands.Instance, ActorRefs.NoSender));
        // The log and a handover may need timers even if no watch is ever opened.
        _self.Tell(new Tick(_tickAt), _self);
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _handle.Attach(null);
        _handle.Count = 0;
        foreach (var subscription in _watchers.Keys.Concat(_handle.Take([]).Select(command => command.Subscription)))
            subscription.Complete(WatchSubscription.NoActor);
    }

    /// <inheritdoc/>
    protected override bool Receive(object message)
    {
        switch (message)
        {
            case WorkResponse response:
                OnResponse(response);
                break;
            case Batch<WorkResponse> batch:
                foreach (var response in batch.Span) OnResponse(response);
                batch.Dispose();
                break;
            case ReplicaWork work:
                OnWork(work);
                break;
            case Batch<ReplicaWork> batch:
                foreach (var work in batch.Span) OnWork(work);
                batch.Dispose();
                break;
            case Commands:
                OnCommands();
                break;
            case Tick tick:
                if (tick.At == _tickAt) _tickAt = long.MaxValue;
                break;
            case RingChanged changed:
                UseRing(changed.Ring);
                break;
            case PeerLost lost:
                _hub.OnPeerLost(lost.Replica);
                break;
            default:
                return false;
        }

        _hub.Flush();
        _members.Flush();
        _toCoordinators.Flush(_self);
        (_handle.Count, _handle.HasHandedOver) = (_hub.Count, _hub.HasHandedOver);
        Respond();
        SweepLog();
        ScheduleTick();
        return true;
    }

    private void UseRing(Ring ring)
    {
        _log.UseRing(ring);
        _hub.UseRing(ring);
    }

    private void OnResponse(WorkResponse response)
    {
        if (SenderMark.IsOf(response.Number, _mark)) _hub.OnResponse(SenderMark.CountOf(response.Number), response.Message);
    }

    private void OnWork(ReplicaWork work)
    {
        var sender = Sender;
        _log.Handle((ChangeRequest)work.Request, reply => sender.Tell(new WorkResponse(work.Number, reply), _self));
    }

    private void OnCommands()
    {
        _commands = _handle.Take(_commands);
        foreach (var (subscription, command) in _commands)
        {
            if (command == WatchCommand.Close)
            {
                if (_watchers.Remove(subscription, out var closed)) _hub.Close(closed);
            }
            else if (_watchers.TryGetValue(subscription, out var watcher))
            {
                watcher.Read();
            }
            else if (!subscription.IsEnded && _hub.Open(subscription.Request, new Consumer(this, subscription)) is { } opened)
            {
                _watchers.Add(subscription, opened);
                opened.Read();
            }
        }

        _commands.Clear();
    }

    private void Respond()
    {
        if (_responses.Count > InlineResponses)
        {
            ThreadPool.UnsafeQueueUserWorkItem(Complete, _responses, preferLocal: false);
            _responses = [];
        }
        else
        {
            Complete(_responses);
        }

        static void Complete(List<(WatchSubscription Subscription, WatchBatch Batch)> responses)
        {
            foreach (var (subscription, batch) in responses) subscription.Complete(batch);
            responses.Clear();
        }
    }

    private void SweepLog()
    {
        if (_environment.Now < _logSweepAt || !_log.NeedsSweep) return;
        _logSweepAt = _environment.Now + LogSweepMilliseconds;
        _log.Sweep();
    }

    private void ScheduleTick()
    {
        var due = Math.Min(_hub.DueAt, _log.NeedsSweep ? _logSweepAt : long.MaxValue);
        if (due >= _tickAt) return;
        var (tick, delay) = (new Tick(_tickAt = due), (int)Math.Max(1, due - _environment.Now));
        if (EventLoop.Current is { } loop) loop.PostAfter(delay, message => _self.Tell(message, _self), tick);
        else Context.System.Scheduler.ScheduleTellOnce(TimeSpan.FromMilliseconds(delay), _self, tick, _self);
    }

    private sealed class Consumer(WatchActor actor, WatchSubscription subscription) : IWatchConsumer
    {
        public bool CanMove => subscription.CanMove;

        public void OnBatch(WatchBatch batch) => actor._responses.Add((subscription, batch));

        /// <summary>This may overtake a batch, which the consumer then never sees. Its last token stays valid.</summary>
        public void OnFailure(RequestFailure failure) => subscription.Complete(failure);
    }
}
