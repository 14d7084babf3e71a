namespace AkkaKv.Protocol;

/// <summary>How a <see cref="ClientDispatcher"/> reaches nodes and callers. No method blocks or throws.</summary>
internal interface IClientPort
{
    /// <summary>The address at which a member of the ring takes hellos; null while it is unknown.</summary>
    string? AddressOf(ClientRingMember member);

    /// <summary>Sends a hello to a node whose lane is closed.</summary>
    void Hello(string address, LaneHello hello);

    /// <summary>Sends a frame or an acknowledgement to a node.</summary>
    void Send(NodeLink link, IProtocolMessage message);

    /// <summary>Answers the caller. The dispatcher has forgotten the request.</summary>
    void Complete(UnderWay request, ClientReply reply);
}

/// <summary>
/// Routes the client's requests to nodes and the answers back. It keeps a lane to every owner in the ring and the table of requests under way, and
/// decides what to do when a node refuses, is lost, or does not answer.
/// </summary>
/// <remarks>
/// <para>A request goes to the first available owner of its key. If no owner is available, or no ring is known yet, it goes to any node, which forwards
/// it. The client asks for the ring when a lane opens, and whenever a node's frames name a newer epoch.</para>
/// <para>A node that is lost, or does not answer in time, may have executed its requests. The client sends such a write to the next node as a retry
/// with the same write id, so that it takes effect once. If the retry fails, the outcome of the first attempt is still unknown, and the caller gets a
/// <see cref="RequestTimeout"/>, unless a strong key has recorded the failure.</para>
/// <para>A refusal that says that nothing was done is retried with back-off until the deadline, on another node if there is one. Refusals for
/// overload are retried only as often as the <see cref="RetryBudget"/> allows. Each attempt has its own number, so a late answer to an earlier
/// attempt is ignored.</para>
/// <para>Only the loss of a node iterates over all requests under way. If regular work did, a client that falls behind would never catch up.</para>
/// <para>Single-threaded code without a network: time and randomness are passed in, so that tests control them. Bounds:
/// <see cref="ClientSettings.RequestsInFlight"/> requests are sent at a time; the caller bounds how many wait.</para>
/// </remarks>
internal sealed class ClientDispatcher
{
    private const int HeartbeatMilliseconds = 500;
    private const int RingQueryMilliseconds = 1000;

    /// <summary>How often the client asks again for a ring in which some nodes' addresses are unknown.</summary>
    private const int PartialRingMilliseconds = 5000;

    private readonly ClientSettings _settings;
    private readonly IClientPort _port;
    private readonly Random _random;
    private readonly Dictionary<string, NodeLink> _links = new(StringComparer.OrdinalIgnoreCase);
    private readonly HashSet<NodeLink> _contacts;
    private readonly Dictionary<ulong, UnderWay> _underWay = [];

    /// <summary>Requests to be sent; some may have ended meanwhile.</summary>
    private readonly Queue<UnderWay> _waiting = new();

    /// <summary>Requests that back off, by the time when they are sent again.</summary>
    private readonly PriorityQueue<UnderWay, long> _delayed = new();

    /// <summary>When to check which request for its deadline. Holds numbers, not requests, so that answered requests can be collected.</summary>
    private readonly PriorityQueue<ulong, long> _checks = new();
    private readonly RetryBudget _retries = new();
    private int _inFlight;
    private ClientOwners? _owners;

    /// <summary>The links to the nodes that own a partition; none before there is a ring.</summary>
    private HashSet<NodeLink> _ownerLinks = [];
    private ulong _lastNumber;
    private (ulong Number, long AskedAt) _ringQuery;

    /// <summary>A client with these contact nodes, not connected to any yet.</summary>
    public ClientDispatcher(IReadOnlyList<string> contacts, ClientSettings settings, IClientPort port, Random random)
    {
        (_settings, _port, _random) = (settings, port, random);
        _contacts = [.. contacts.Select(LinkTo)];
    }

    /// <summary>The epoch of the ring that the client uses; 0 before it has one.</summary>
    public long RingEpoch => _owners?.Epoch ?? 0;

    /// <summary>True while the lane to a node is open.</summary>
    public bool IsConnected => _links.Values.Any(link => link.IsOpen);

    /// <summary>Monotonic milliseconds.</summary>
    public long Now => (long)(_settings.Time.GetTimestamp() * (1000.0 / _settings.Time.TimestampFrequency));

    /// <summary>Queues a request for the next <see cref="Pump"/>. A request that is passed a second time has been cancelled, and is removed.</summary>
    public void Take(UnderWay request)
    {
        if (request.IsTaken)
        {
            if (request.Number != 0) End(request, new RequestTimeout(0, 0));
            return;
        }

        request.IsTaken = true;
        AssignNumber(request);
        _waiting.Enqueue(request);
    }

    /// <summary>
    /// Moves queued requests to the lanes, and sends the frames that the lanes pack. Called once for all events that arrived together.
    /// </summary>
    public void Pump()
    {
        var now = Now;
        foreach (var link in _links.Values)
        {
            while (HasRoom(link.Waiting, out var request) && TrySend(request, link, now)) link.Waiting.Dequeue();
        }

        while (HasRoom(_waiting, out var request) && LinkFor(request, now) is { } link)
        {
            _waiting.Dequeue();
            if (link.Waiting.Count > 0 || !TrySend(request, link, now)) link.Waiting.Enqueue(request);
        }

        foreach (var link in _links.Values)
        {
            while (link.Outbox.NextFrame(now, RingEpoch, default) is { } frame) Send(link, frame, now);
        }
    }

    /// <summary>A node has welcomed a hello.</summary>
    /// <param name="welcome">The node's welcome.</param>
    /// <param name="connection">Carries the frames; null if the port sends them without one.</param>
    public void Welcomed(LaneWelcome welcome, LaneConnection? connection)
    {
        if (LinkOf(welcome.Session) is not { IsOpen: false } link)
        {
            connection?.Dispose();
            return;
        }

        link.Open(Now, connection);
        if (_owners is null || welcome.Self.RingEpoch > RingEpoch) AskForRing(link);
    }

    /// <summary>A node has refused a hello, or does not know the session any more.</summary>
    public void Refused(LaneRefused refused)
    {
        if (LinkOf(refused.Session) is not { IsOpen: true } link) return;
        LoseNode(link);
    }

    /// <summary>A node has sent a frame with answers.</summary>
    public void Received(LaneFrame frame)
    {
        if (LinkOf(frame.Session) is not { } link || link.Inbox.Accept(frame, out var messages) is not { } ack) return;
        link.LastHeard = Now;
        if (frame.NeedsAck) _port.Send(link, ack);
        if (frame.RingEpoch > RingEpoch) AskForRing(link);
        foreach (var item in messages) HandleAnswer(link, item);
    }

    /// <summary>A node has acknowledged frames, which frees room in the lane's window.</summary>
    public void Acknowledged(LaneAck ack)
    {
        if (LinkOf(ack.Session) is not { } link) return;
        link.LastHeard = Now;
        link.Outbox.Acknowledge(ack.Session, ack.Through);
    }

    /// <summary>The connection to a node has ended.</summary>
    public void Disconnected(LaneConnection connection)
    {
        if (_links.Values.FirstOrDefault(link => link.IsOpen && link.Connection == connection) is not { } link) return;
        LoseNode(link);
    }

    /// <summary>Checks deadlines and sends hellos and heartbeats. Called every few milliseconds.</summary>
    public void Tick()
    {
        var now = Now;
        foreach (var link in _links.Values.ToList())
        {
            var isSpare = IsSpare(link);
            if (link.IsOpen && (now - link.LastHeard > _settings.SilenceLimit.TotalMilliseconds || (isSpare && IsIdle(link)))) LoseNode(link);
            if (!link.IsOpen && now >= link.NextHello && !isSpare) SayHello(link, now);
            else if (link.IsOpen && now - link.LastSent > HeartbeatMilliseconds) Send(link, link.Outbox.Heartbeat(RingEpoch, default), now);
        }

        while (_checks.TryPeek(out var number, out var time) && time <= now)
        {
            _checks.Dequeue();
            if (_underWay.TryGetValue(number, out var request)) CheckDeadline(request, now);
        }

        while (_delayed.TryPeek(out var request, out var time) && time <= now) _waiting.Enqueue(_delayed.Dequeue());
        if (_owners is { IsPartial: true } && now - _ringQuery.AskedAt > PartialRingMilliseconds && _links.Values.FirstOrDefault(link => link.IsOpen) is { } open)
            AskForRing(open);
    }

    /// <summary>Closes all lanes and fails all requests.</summary>
    public void Close()
    {
        foreach (var request in _underWay.Values.ToList()) End(request, new NotReady("the client was closed"));
        foreach (var link in _links.Values) link.Close(Now);
    }

    private void HandleAnswer(NodeLink link, LaneItem item)
    {
        ClientReply reply;
        try
        {
            if (ProtocolCodec.Decode(item.Kind, item.Body) is not ClientReply decoded) return;
            reply = decoded;
        }
        catch (InvalidDataException e)
        {
            reply = new NotReady(e.Message);
        }

        if (item.Number == _ringQuery.Number) HandleRing(reply);
        else if (_underWay.TryGetValue(item.Number, out var request)) HandleReply(link, request, reply);
    }

    private void HandleReply(NodeLink link, UnderWay request, ClientReply reply)
    {
        if (reply is StaleWrite stale && request.TryRestamp(stale))
        {
            SendAgain(request, isCertain: true);
            return;
        }

        var now = Now;
        var wait = (long)(request.BackOffMilliseconds * (0.5 + _random.NextDouble()));
        if (reply is not RequestFailure) _retries.Earn();
        if (reply is not RequestFailure { IsTransient: true } || reply is RequestTimeout || now + wait >= request.Deadline
            || (reply is Overloaded && !_retries.TrySpend(now)))
        {
            End(request, request.IsUncertain && reply is RequestFailure { CoversAllAttempts: false } ? new RequestTimeout(0, 0) : reply);
            return;
        }

        // The node has not executed the request, so the next attempt is no retry in the sense of write ids.
        if (reply is NotReady) link.AvoidUntil = now + HeartbeatMilliseconds;
        if (reply is Overloaded overloaded) link.AvoidUntil = now + (long)Math.Clamp(overloaded.RetryAfter.TotalMilliseconds, 1, 1000);
        if (reply is StaleRing) AskForRing(link);
        request.BackOff();
        BeginNextAttempt(request);
        _delayed.Enqueue(request, now + wait);
    }

    /// <summary>Closes the lane to a node. Requests that were still queued in the lane were certainly not executed; the others may have been.</summary>
    private void LoseNode(NodeLink link)
    {
        var unsent = link.Close(Now).ToHashSet();
        foreach (var request in _underWay.Values.Where(request => request.IsSent && request.Link == link).ToList())
            SendAgain(request, isCertain: unsent.Contains(request.Number));
        while (link.Waiting.TryDequeue(out var waiting)) _waiting.Enqueue(waiting);
    }

    /// <summary>
    /// Ends a request whose deadline has passed, and sends it again if its node has not answered in time. Otherwise schedules the next check.
    /// </summary>
    private void CheckDeadline(UnderWay request, long now)
    {
        // The limit doubles with each attempt, so that an overloaded cluster does not get even more requests.
        var limit = (long)_settings.AnswerLimit.TotalMilliseconds << Math.Clamp(request.Attempts - 1, 0, 6);
        if (request.Deadline <= now) End(request, new RequestTimeout(0, 0));
        else if (request.IsSent && now - request.SentAt > limit) SendAgain(request, isCertain: false);
        else _checks.Enqueue(request.Number, Math.Min(request.Deadline, (request.IsSent ? request.SentAt : now) + limit + 1));
    }

    private void SendAgain(UnderWay request, bool isCertain)
    {
        if (!isCertain) request.MayHaveTakenEffect();
        BeginNextAttempt(request);
        _waiting.Enqueue(request);
    }

    /// <summary>Finds the next request that may be sent. False if the queue is empty, or the limit of requests in flight is reached.</summary>
    private bool HasRoom(Queue<UnderWay> queue, out UnderWay request)
    {
        while (queue.TryPeek(out request!))
        {
            if (request.Number != 0 && request.IsCompleted) End(request, new RequestTimeout(0, 0));
            if (request.Number != 0) return _inFlight < _settings.RequestsInFlight;
            queue.Dequeue();
        }

        return false;
    }

    private bool TrySend(UnderWay request, NodeLink link, long now)
    {
        if (!link.Outbox.TryEnqueue(request.Number, request.Kind, request.Body, request.Deadline)) return false;
        (request.Link, request.SentAt, request.IsSent) = (link, now, true);
        request.Attempts++;
        _inFlight++;
        return true;
    }

    /// <summary>Gives a request a new number, so that answers to its last attempt are ignored.</summary>
    private void BeginNextAttempt(UnderWay request)
    {
        Remove(request);
        AssignNumber(request);
    }

    private void End(UnderWay request, ClientReply reply)
    {
        Remove(request);
        _port.Complete(request, reply);
    }

    private void AssignNumber(UnderWay request)
    {
        request.Number = ++_lastNumber;
        _underWay.Add(request.Number, request);
        _checks.Enqueue(request.Number, Math.Min(request.Deadline, Now + (long)_settings.AnswerLimit.TotalMilliseconds + 1));
    }

    private void Remove(UnderWay request)
    {
        _underWay.Remove(request.Number);
        request.Number = 0;
        if (!request.IsSent) return;
        request.IsSent = false;
        _inFlight--;
    }

    /// <summary>The first available owner, then any available node. The node that had the request last is the last choice.</summary>
    private NodeLink? LinkFor(UnderWay request, long now)
    {
        NodeLink? second = null;
        foreach (var link in _owners is null ? [] : _owners.Of(request.Token))
        {
            if (!link.IsOpen) continue;
            if (link.AvoidUntil <= now && (request.Link != link || request.Attempts == 0)) return link;
            second ??= link;
        }

        foreach (var link in _links.Values)
        {
            if (!link.IsOpen) continue;
            if (link.AvoidUntil <= now && request.Link != link) return link;
            second ??= link;
        }

        return second;
    }

    private void SayHello(NodeLink link, long now)
    {
        link.Offer((ulong)_random.NextInt64(1, long.MaxValue), now);
        _port.Hello(link.Address, new LaneHello(Guid.Empty, default, "client", link.Session, 0, 0) { Features = [NodeFeature.MergedRecords] });
    }

    private void Send(NodeLink link, LaneFrame frame, long now)
    {
        link.LastSent = now;
        _port.Send(link, frame);
    }

    private void AskForRing(NodeLink link)
    {
        var now = Now;
        if (!link.IsOpen || (_ringQuery.Number != 0 && now - _ringQuery.AskedAt < RingQueryMilliseconds)) return;
        var query = new ClientRingQuery();
        if (link.Outbox.TryEnqueue(++_lastNumber, ProtocolCodec.KindOf(query), ProtocolCodec.Encode(query), now + RingQueryMilliseconds))
            _ringQuery = (_lastNumber, now);
    }

    private void HandleRing(ClientReply reply)
    {
        _ringQuery.Number = 0;
        if (reply is not ClientRing ring || ring.Epoch < RingEpoch || (ring.Epoch == RingEpoch && _owners is not { IsPartial: true })) return;
        try
        {
            _owners = new ClientOwners(ring, member => _port.AddressOf(member) is { } address ? LinkTo(address) : null);
        }
        catch (ArgumentException)
        {
            // Keep the present ring if the new one is inconsistent. Any node forwards requests for keys that it does not own.
            return;
        }

        _ownerLinks = [.. _owners.Links];
        var wanted = _ownerLinks.Concat(_contacts).ToHashSet();
        foreach (var link in _links.Values.Where(link => !wanted.Contains(link)).ToList())
        {
            if (link.IsOpen) LoseNode(link);
            _links.Remove(link.Address);
        }

        foreach (var link in _links.Values.Where(link => !link.IsOpen && link.Session == 0)) SayHello(link, Now);
    }

    /// <summary>
    /// True for a contact that is not needed while owners are linked: it owns nothing, or it is the other address of a node that does.
    /// </summary>
    private bool IsSpare(NodeLink link) => !_ownerLinks.Contains(link) && _ownerLinks.Any(owner => owner.IsOpen);

    private bool IsIdle(NodeLink link) => !_underWay.Values.Any(request => request.IsSent && request.Link == link);

    private NodeLink LinkTo(string address)
    {
        if (!_links.TryGetValue(address, out var link)) _links.Add(address, link = new NodeLink(address, _settings.Lane));
        return link;
    }

    private NodeLink? LinkOf(ulong session)
    {
        foreach (var link in _links.Values)
        {
            if (link.Session == session && session != 0) return link;
        }

        return null;
    }
}
