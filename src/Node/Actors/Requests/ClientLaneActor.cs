using System.Net;
using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// One client's lane. It checks the client's requests, passes them to the coordinators or the router, returns the responses, and serves the
/// ring. It stops when the client has been silent for <c>akkakv.lanes.silence-limit</c>, or for longer in a large cluster, where a client's
/// unused lanes are idle (<see cref="NodeFeature.IdleClientLanes"/>).
/// </summary>
/// <remarks>
/// <para>A request that this node coordinates skips the router (<see cref="RequestEntry"/>).</para>
/// <code>
/// LaneFrame            the client's requests     -> coordinators, the router; LaneAck
/// WorkResponse         a response                -> the client
/// Batch                of WorkResponse
/// LaneWatches.Ready    batches of watches        -> the client
/// BacklogTurn          starts requests that have waited for fair admission
/// LaneAck              the client has capacity for more responses
/// LaneHello            the client's login, at most once
/// ConnectionAccepted   the client's TCP connection, if the lane is still unused
/// ConnectionEnded      stops the lane
/// LanePump             sends the responses queued in this event loop iteration
/// LaneTick             checks whether the client is silent
/// any other message from the client stops the lane
/// </code>
/// </remarks>
internal sealed class ClientLaneActor : ActorBase, IWithTimers, ILaneRequestPort
{
    private const long WarningMilliseconds = 10_000;

    private readonly NodeContext _node;
    private readonly NodeDisk _disk;
    private readonly PeerTable _peers;
    private readonly Traffic _traffic;
    private readonly NodeLifecycle _life;
    private readonly RequestPath _path;
    private readonly RequestEntry _entry;
    private readonly IActorRef _client;
    private readonly ulong _session;

    /// <summary>The cluster that the client's hello has named; empty for any.</summary>
    private readonly Guid _expectedCluster;
    private readonly bool _mayIdle;
    private readonly LaneOutbox _outbox;
    private readonly LaneInbox _inbox;
    private readonly LaneUploads _uploads;
    private readonly FrameDelay _delay = new();
    private readonly LaneWatches _watches;
    private readonly Outgoing<CoordinatorWork> _toCoordinators = new();
    private readonly Outgoing<RouterRequest> _toRouter = new();
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly IActorRef _self;
    private LaneRequests? _requests;
    private LaneLogin _login;
    private LaneConnection? _connection;
    private bool _hasReceivedFrame;

    /// <summary>What the client was last told; see <see cref="LaneAck.PrefersOthers"/>.</summary>
    private bool _prefersOthers;
    private long _lastReceivedAt;

    /// <summary>The delay of the latest frame in milliseconds; null for a client that does not resend overdue writes.</summary>
    private int? _frameDelay;

    /// <summary>When the client last acknowledged response frames.</summary>
    private long _lastAckAt;
    private bool _isPumpScheduled;

    /// <summary>
    /// The pending acknowledgment. It is withheld while the node is at its admission limit or many requests wait here, which keeps
    /// the client's window full and so applies backpressure.
    /// </summary>
    private LaneAck? _heldAck;

    /// <summary>The bytes in this lane's outbox that are already counted in <see cref="Traffic.Unread"/>.</summary>
    private int _unread;
    private long _lastWarning = long.MinValue / 2;

    /// <summary>Opens the lane of a client.</summary>
    /// <param name="node">This node.</param>
    /// <param name="disk">Its data directory and stores.</param>
    /// <param name="peers">The state of the other nodes.</param>
    /// <param name="traffic">Admission control and load statistics.</param>
    /// <param name="life">This node's lifecycle.</param>
    /// <param name="path">This node's routers and coordinators.</param>
    /// <param name="watches">Opens watches on this node.</param>
    /// <param name="client">The client's actor; <see cref="ActorRefs.Nobody"/> if the client sent its hello over TCP without Akka.</param>
    /// <param name="hello">The client's hello.</param>
    public ClientLaneActor(
        NodeContext node, NodeDisk disk, PeerTable peers, Traffic traffic, NodeLifecycle life, RequestPath path, WatchHandle watches,
        IActorRef client, LaneHello hello)
    {
        _self = Self;
        _node = node;
        _disk = disk;
        _peers = peers;
        _traffic = traffic;
        _life = life;
        _path = path;
        _entry = path.Pipelines[0].CreateEntry();
        _client = client;
        _session = hello.Session;
        _expectedCluster = hello.ClusterId;
        _mayIdle = hello.Features.Contains(NodeFeature.IdleClientLanes)
            && node.Ring?.Members.Count() > node.Settings.Liveness.FullMeshLimit;
        _outbox = new LaneOutbox(node.Settings.Lanes);
        _outbox.Open(_session);
        _uploads = new LaneUploads(traffic.Memory);
        _inbox = new LaneInbox { AdmitsTransaction = TryBeginUpload };
        _inbox.Open(_session);
        _watches = new LaneWatches(watches, traffic.Unread, node.Settings.UntakenBytes, Self, node.Meters);
        var source = IPAddress.TryParse(client.Path.Address.Host, out var address) ? address : null;
        _login = new LaneLogin(node.Access, node.Time, source, isRequired: false);
        if (!client.IsNobody()) _login.Begin(hello);
        _lastReceivedAt = _lastAckAt = Now;
    }

    private sealed record BacklogTurn(Action Take) : INoSerializationVerificationNeeded, IDeadLetterSuppression;

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private LaneWelcome Welcome => new(
        _session,
        new LaneHello(
            _node.Ring?.Document.ClusterId ?? Guid.Empty, _node.Self, _node.Settings.Name, _session, RingEpoch, _disk.Directory.Starts)
        {
            LanePort = _peers.Addresses.LanePortOf(_node.Self),
            Features = _mayIdle ? ClusterVersions.ClientWelcome.Add(NodeFeature.IdleClientLanes) : ClusterVersions.ClientWelcome,
        })
    {
        DataCenter = _node.Ring?.DataCenterOf(_node.Self) ?? "",
        IsDevelopment = _node.Settings.Cluster.IsDevelopment,
    };

    /// <summary>Created with the first request, when the client's address is known.</summary>
    private LaneRequests Requests => _requests ??= OpenRequests();

    private RequestSource Source => Requests.Connection.SourceOf(_login.Caller, _login.Source);

    private long Now => Monotonic.Milliseconds(_node.Time);

    /// <summary>Sent with every frame, so that a client with an older ring asks for the current one.</summary>
    private long RingEpoch => _node.Ring?.Document.Epoch ?? 0;

    public static Props Props(
        NodeContext node, NodeDisk disk, PeerTable peers, Traffic traffic, NodeLifecycle life, RequestPath path, WatchHandle watches,
        IActorRef client, LaneHello hello) =>
        Akka.Actor.Props.Create(() => new ClientLaneActor(node, disk, peers, traffic, life, path, watches, client, hello));

    /// <inheritdoc/>
    protected override bool Receive(object message)
    {
        switch (message)
        {
            case LaneFrame frame:
                OnFrame(frame);
                return true;
            case Batch<WorkResponse> batch:
                OnResponses(batch.Span);
                batch.Dispose();
                return true;
            case WorkResponse response:
                OnResponses([response]);
                return true;
            case LaneWatches.Ready:
                _watches.TakeCompleted();
                SchedulePump();
                return true;
            case BacklogTurn turn:
                turn.Take();
                FlushRequests();
                return true;
            case LanePump:
                OnPump();
                return true;
            case LaneAck ack:
                OnAck(ack);
                return true;
            case LaneTick:
                OnTick();
                return true;
            case ConnectionAccepted accepted:
                OnAccepted(accepted);
                return true;
            case ConnectionEnded ended:
                if (ended.Connection == _connection) Context.Stop(Self);
                return true;
            case LaneHello hello when !_login.HasCredentials:
                _login.Begin(hello);
                return true;
            case IProtocolMessage other:
                _login.AuditDenied($"send {ProtocolCodec.KindOf(other)} on a client connection");
                Context.Stop(Self);
                return true;
            default:
                return false;
        }
    }

    /// <inheritdoc/>
    protected override void PreStart()
    {
        if (!_client.IsNobody()) _client.Tell(Welcome);
        Timers.StartPeriodicTimer(nameof(LaneTick), LaneTick.Instance, _node.Settings.LaneSilence);
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _connection?.Dispose();
        _requests?.Close();
        _watches.CancelAll();
        _uploads.ReleaseAll();
        _traffic.Unread.Add(-_unread);
    }

    private LaneRequests OpenRequests()
    {
        var port = _connection?.RemotePort ?? _client.Path.Address.Port ?? 0;
        var address = _login.Source is { } ip ? ClientRegistry.TextOf(ip, port) : _client.Path.Address.Host ?? ClientRegistry.LocalAddress;
        var connection = _traffic.Monitor.Clients.Open("lane", address, () => _self.Tell(PoisonPill.Instance, _self));
        return new LaneRequests(_traffic.Messages, connection, this, _node.Settings.RequestTimeout);
    }

    private void OnAccepted(ConnectionAccepted accepted)
    {
        var (connection, hello) = accepted;
        // A login belongs to one connection, so a connection that takes over a session opened through Akka inherits none.
        var login = new LaneLogin(_node.Access, _node.Time, connection.RemoteAddress, accepted.RequiresLogin, accepted.Certificate);
        if (_connection is not null || _hasReceivedFrame || (accepted.RequiresLogin && !_client.IsNobody()))
        {
            login.AuditDenied("take over the session of another client");
            connection.EndWith(new LaneRefused(hello.Session, "the session belongs to another connection"));
            return;
        }

        (_connection, _login) = (connection, login);
        login.Begin(hello);
        ConnectionEnded.Listen(connection, Self);
        if (_client.IsNobody()) connection.Send(Welcome);
        Acknowledge();
    }

    private void Tell(IProtocolMessage message)
    {
        if (_connection is null) _client.Tell((message as LaneFrame)?.ToOwned() ?? message);
        else _connection.Send(message);
    }

    private void OnFrame(LaneFrame frame)
    {
        if (StopIfUnverifiable()) return;
        (_lastReceivedAt, _hasReceivedFrame) = (Now, true);
        _frameDelay = frame.PhysicalMilliseconds > 0 ? _delay.Observe(frame.PhysicalMilliseconds, _lastReceivedAt) : null;
        // A partly received message can hold megabytes, which a caller without a valid login must not be able to occupy.
        var loginFailure = frame.Contents.HasChunks ? _login.CheckLogin() : null;
        if (_inbox.TryAccept(frame, out var messages, assemblesChunks: loginFailure is null) && frame.NeedsAck)
            _heldAck = new LaneAck(frame.Session, frame.Sequence);
        foreach (var item in messages)
        {
            if (item.TotalBytes != 0)
            {
                SendResponse(item.Number, loginFailure!);
                continue;
            }

            if (item.Kind is MessageKind.ContinueWatch or MessageKind.CancelWatch)
            {
                if (item.Kind == MessageKind.ContinueWatch) _watches.Continue(item.Number);
                else _watches.Cancel(item.Number);
                continue;
            }

            if (MessageRules.Of(item.Kind) != MessageRule.ClientRequest)
            {
                _login.AuditDenied($"send {item.Kind} on a client lane");
                SendResponse(item.Number, new BadRequest($"A message of kind {item.Kind} is not a request."));
                continue;
            }

            var upload = item is { Kind: MessageKind.Transact, Body.Length: > LaneInbox.MaximumMessageBytes }
                ? _uploads.Complete(item.Number)
                : null;
            try
            {
                OnRequest(item, Decode(item, upload));
            }
            catch (InvalidDataException e)
            {
                Reject(item.Number, new BadRequest(e.Message));
            }
        }

        _uploads.ReleaseAbandoned(_inbox.PartialNumber);
        FlushRequests();
    }

    private void FlushRequests()
    {
        _toCoordinators.Flush(Self);
        _toRouter.Flush(Self);
        Acknowledge();
    }

    private bool TryBeginUpload(LaneItem firstChunk)
    {
        if (_uploads.TryBegin(firstChunk.Number, firstChunk.TotalBytes, Now)) return true;
        Refuse(firstChunk.Number, TransactMemory.Scarce);
        return false;
    }

    private static IProtocolMessage Decode(in LaneItem item, TransactMemory? upload)
    {
        var request = ProtocolCodec.Decode(item.Kind, item.Body);
        return request is Transact transaction && TransactionLimits.IsLarge(transaction) ? transaction with { Memory = upload } : request;
    }

    private void OnRequest(in LaneItem item, IProtocolMessage request)
    {
        if (_node.Ring is not { } ring) Reject(item.Number, new NotReady($"it is waiting for {_life.WaitingFor}"));
        else if (_expectedCluster != Guid.Empty && _expectedCluster != ring.Document.ClusterId)
            Reject(item.Number, new NotReady($"it belongs to the cluster {ring.Document.ClusterId}, not {_expectedCluster}"));
        else if (_login.Check(request) is { } denial) Deny(item.Number, request, denial);
        else if (request is ClientRingQuery known)
            SendResponse(item.Number, known.ResponseFrom(ring.Document, _peers.Addresses.LanePortOf));
        else if (request is DataCenterQuery query) SendResponse(item.Number, _peers.Lag.StatusFor(query));
        else if (request is Declare declare) _ = DeclareAsync(item.Number, declare);
        else if (request is WatchKeys watch) StartWatch(item, watch);
        else Admit(item, request);
    }

    private async Task DeclareAsync(ulong number, Declare request)
    {
        var reply = await _path.Declarations.HandleAsync(request, _login.Caller, _login.Source).ConfigureAwait(false);
        Post(() => SendResponse(number, reply));
    }

    /// <summary>A request that only arrived before its password was verified is resent, and does not count.</summary>
    private void Deny(ulong number, IProtocolMessage request, RequestFailure denial)
    {
        if (denial is not NotReady) _traffic.Messages.Deny(Source, request, denial);
        Reject(number, denial);
    }

    private void StartWatch(in LaneItem item, WatchKeys watch)
    {
        // Admission control does not count the bytes of a watch. No valid watch is large.
        var invalid = item.Body.Length >= Admission.LargeBytes ? new RequestTooLarge(item.Body.Length, Admission.LargeBytes) : null;
        if ((RequestLimits.Validate(watch, 0) ?? invalid ?? _watches.Start(item.Number, watch)) is { } failure)
            Reject(item.Number, failure);
    }

    private void Acknowledge()
    {
        if (_prefersOthers != _life.PrefersOthers && (_connection is not null || _hasReceivedFrame))
        {
            _prefersOthers = !_prefersOthers;
            Tell(new LaneAck(_session, Through: 0) { PrefersOthers = _prefersOthers });
        }

        if (_heldAck is null || _traffic.Admission.IsFull || _requests?.IsBackedUp == true) return;
        Tell(_prefersOthers ? _heldAck with { PrefersOthers = true } : _heldAck);
        _heldAck = null;
    }

    private void Admit(in LaneItem item, IProtocolMessage message)
    {
        if (message is WriteRequest write && _frameDelay is { } delay)
            (write.ReceivedAt, write.DelayMilliseconds) = (_lastReceivedAt, delay);

        // Admission control would mistake the duration of a large transaction for overload.
        var bytes = message is Transact transaction && TransactionLimits.IsLarge(transaction) ? 0 : item.Body.Length;
        var request = new LaneRequest(item.Number, message, item.Remaining == TimeSpan.Zero ? null : item.Remaining);
        Requests.Admit(request, Source, bytes);
    }

    public bool CanWait(IProtocolMessage request) => _entry.CanWait(request, _node.Ring!);

    public void Reject(ulong number, RequestFailure failure) => SendResponse(number, failure);

    public void Post(Action work) => _self.Tell(new BacklogTurn(work), _self);

    public RequestFailure? Run(in LaneRequest request)
    {
        var (number, message, remaining) = request;
        if (_entry.DirectTokenOf(message, _node.Ring!) is { } token) Coordinate(request, token);
        else if (_entry.PrepareForRouter(message, _node.Ring!) is { } overdue) return overdue;
        else _toRouter.Add(_path.Routers.Of(message), new RouterRequest(number, message, remaining) { IsAdmitted = true });
        return null;
    }

    private void Coordinate(in LaneRequest request, Token token)
    {
        var deadline = Now + (long)(request.Remaining ?? _node.Settings.RequestTimeout).TotalMilliseconds;
        _toCoordinators.Add(_path.CoordinatorOf(token), new CoordinatorWork(request.Number, request.Message, deadline));
    }

    private void OnAck(LaneAck ack)
    {
        _lastReceivedAt = _lastAckAt = Now;
        _outbox.Acknowledge(ack.Session, ack.Through);
        SchedulePump();
    }

    private void OnResponses(ReadOnlySpan<WorkResponse> responses)
    {
        var isFromCoordinator = _path.Coordinators.Contains(Sender);
        foreach (var (number, message) in responses)
            SendResponse(number, isFromCoordinator ? Complete(number, (ClientReply)message) : message);
        Acknowledge();
    }

    /// <summary>A coordinator has responded to a request that this lane admitted.</summary>
    private ClientReply Complete(ulong number, ClientReply reply) => _entry.Complete(Requests.RequestOf(number), reply, _node.Ring!);

    private void Refuse(ulong number, Overloaded rejection) => SendResponse(number, MessageBody.Of(_node.Meters.Refuse(rejection)));

    private void SendResponse(ulong number, IProtocolMessage reply)
    {
        _requests?.Finish(number, reply);
        SendResponse(number, MessageBody.Of(reply));
    }

    private void SendResponse(ulong number, in MessageBody reply)
    {
        _uploads.Release(number);
        var isFull = _outbox.QueuedBytes > Admission.LargeBytes
            && !_traffic.Unread.Memory.HasRoomFor(reply.MaximumBytes, _unread);
        if (isFull && Now - _lastAckAt >= UnreadResponses.Patience.TotalMilliseconds)
        {
            _log.Warning(
                "Disconnecting a client that is not reading its responses: {0} bytes are queued for it, and {1} for all clients " +
                "(akkakv.http.untaken-bytes)",
                _outbox.QueuedBytes, _traffic.Unread.Bytes);
            Context.Stop(Self);
            return;
        }

        if (reply.MaximumBytes > LaneInbox.MaximumMergedBytes)
        {
            SendResponse(number, new AnswerTooLarge(reply.MaximumBytes, LaneInbox.MaximumMergedBytes));
            return;
        }

        // A response that can be neither queued nor replaced by a rejection is dropped. The client's deadline ends the request.
        if (!isFull && _outbox.TryEnqueue(number, reply, long.MaxValue))
        {
            CountUnread();
            SchedulePump();
        }
        else if (!isFull && reply.Kind is MessageKind.Found or MessageKind.ScanPage or MessageKind.KeyPage)
        {
            // A burst of large reads has filled the queue. The client retries a rejection much sooner than a missing response.
            Refuse(number, Overloaded.Of(OverloadReason.UnreadResponses));
        }
        else if (Now - _lastWarning > WarningMilliseconds)
        {
            _lastWarning = Now;
            _log.Warning("Dropping responses for a client that is not reading them fast enough");
        }
    }

    private void SchedulePump()
    {
        if (_isPumpScheduled) return;
        _isPumpScheduled = true;
        AtTurnEnd.Tell(Self, LanePump.Instance, LoopStage.Send);
    }

    private void OnPump()
    {
        _isPumpScheduled = false;
        do
        {
            while (_outbox.BorrowNextFrame(Now, RingEpoch, _node.Clock.Next()) is { } frame) Tell(frame);
        }
        while (_watches.MoveTo(_outbox, _login));

        CountUnread();
    }

    private void CountUnread()
    {
        if (_outbox.QueuedBytes == _unread) return;
        _traffic.Unread.Add(_outbox.QueuedBytes - _unread);
        _unread = _outbox.QueuedBytes;
    }

    private void OnTick()
    {
        _requests?.Sweep();
        // If this lane has no requests in flight, nothing else notices that the node has capacity again.
        Acknowledge();
        var silenceLimit = _node.Settings.LaneSilence.TotalMilliseconds + (_mayIdle ? 2 * LaneLink.KeepAliveMilliseconds : 0);
        if (Now - _lastReceivedAt > silenceLimit || _uploads.IsStalled(Now)) Context.Stop(Self);
        else StopIfUnverifiable();
    }

    /// <summary>Closes a connection that neither a certificate nor a password vouches for. The client falls back to HTTP.</summary>
    private bool StopIfUnverifiable()
    {
        if (!_login.IsUnverifiable) return false;
        _connection?.EndWith(new LaneRefused(_session, LaneLogin.UnverifiableReason));
        // Disposing the connection in PostStop would discard the rejection.
        _connection = null;
        Context.Stop(Self);
        return true;
    }
}
