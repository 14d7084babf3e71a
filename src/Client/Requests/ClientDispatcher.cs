namespace AkkaKv.Protocol;

/// <summary>
/// Tracks a client's pending requests: sends each over the link that <see cref="ClusterLinks"/> chooses, and decides what to do when a
/// node rejects it, is lost, or does not respond.
/// </summary>
/// <remarks>
/// <para>A node that disconnects or does not respond in time may have executed its requests. The client sends such a write to the next node
/// as a retry with the same write ID, so that it takes effect once. If the retry fails, the outcome of the first attempt is still unknown,
/// and the caller gets a <see cref="RequestTimeout"/>, unless a strong key has recorded the failure.</para>
/// <para>A transient failure that had no effect is retried with backoff until the deadline, on another node if possible. Overload
/// rejections are retried only as the <see cref="RetryBudget"/> allows. Each attempt has its own number, so a late response to an earlier
/// attempt is ignored.</para>
/// <para>When a node goes silent while others respond (<see cref="SilenceDetector{TNode}"/>), its requests are hedged: they are sent to the
/// next node in the same way (<see cref="HedgedAttempts{TRequest, TAttempt}"/>), and new requests avoid the node. Gets and most writes are
/// hedged sooner (<see cref="EarlyHedges"/>).</para>
/// <para>A large transaction can run for much longer than its timeout. It is resent only after a rejection or the loss of its link.</para>
/// <para>Only a tick or the loss of a link iterates over all requests. If sending or receiving did, a client that falls behind would never
/// catch up.</para>
/// <para>Single-threaded code without a network: time and randomness are passed in, so that tests control them. Bounds:
/// <see cref="ClientSettings.RequestsInFlight"/> requests are sent at a time; the caller bounds how many wait.</para>
/// </remarks>
internal sealed class ClientDispatcher
{
    /// <summary>How long other links are preferred after one has failed or is not ready.</summary>
    private const int AvoidMilliseconds = 500;

    private readonly ClientSettings _settings;
    private readonly IClientPort _port;
    private readonly Random _random;
    private readonly Dictionary<ulong, PendingRequest> _pending = [];

    /// <summary>Requests waiting to be sent. Some may already have completed.</summary>
    private readonly Queue<PendingRequest> _waiting = new();

    /// <summary>Requests in backoff, ordered by retry time.</summary>
    private readonly PriorityQueue<PendingRequest, long> _delayed = new();

    private readonly HedgedAttempts<PendingRequest, LinkAttempt> _hedged = new();
    private readonly SilenceDetector<LaneLink> _silence;
    private readonly EarlyHedges _earlyHedges;
    private readonly KeyWindows _keyWindows;
    private readonly RetryBudget _retryBudget = new();
    private readonly long _responseLimit;

    /// <summary>No request reaches its deadline or its response limit before this time.</summary>
    private long _nextCheckAt = long.MaxValue;
    private long _endedCount;
    private int _inFlight;
    private ulong _lastNumber;

    /// <summary>Creates a dispatcher that is not yet connected to any contact node.</summary>
    public ClientDispatcher(IReadOnlyList<string> contacts, ClientSettings settings, IClientPort port, Random random)
    {
        (_settings, _port, _random) = (settings, port, random);
        _responseLimit = (long)settings.AnswerLimit.TotalMilliseconds;
        Links = new ClusterLinks(contacts, settings, port, random, Requeue, HasWritesInFlight);
        Watches = new ClientWatches(Links);
        _earlyHedges = new EarlyHedges(settings, Links, _pending);
        _keyWindows = new KeyWindows(settings.Time, _waiting.Enqueue);
        _silence = new SilenceDetector<LaneLink>(
            (long)settings.FailoverAfter.TotalMilliseconds, () => Links.OpenLanes, lane => lane.Probe(), OnResponsivenessChanged);
    }

    public ClusterLinks Links { get; }

    public ClientWatches Watches { get; }

    public bool HasRequestsInFlight => _inFlight > 0;

    /// <summary>Monotonic milliseconds.</summary>
    public long Now => (long)(_settings.Time.GetTimestamp() * (1000.0 / _settings.Time.TimestampFrequency));

    /// <summary>Queues a request for the next <see cref="Pump"/>.</summary>
    public void Accept(PendingRequest request, long now)
    {
        request.TakenAt = now;
        _nextCheckAt = Math.Min(_nextCheckAt, request.Deadline);
        AssignNumber(request);
        if (request.IsCanceled) Cancel(request);
        else _waiting.Enqueue(request);
    }

    /// <summary>Ends a request whose caller has stopped waiting, unless it has ended already or has not been accepted yet.</summary>
    public void Cancel(PendingRequest request)
    {
        if (request.Number != 0) End(request, new RequestTimeout(0, 0));
    }

    /// <summary>
    /// Moves queued requests to the lanes, and sends the frames that the lanes pack. Called once for all events that arrived together.
    /// </summary>
    public void Pump()
    {
        var now = Now;
        foreach (var link in Links.All)
        {
            if (!Links.DataCenters.Allows(link)) TakeBackWaiting(link);
            SendFrom(link.RateBackoff.Rejected, link, now);
            SendFrom(link.Waiting, link, now);
        }

        while (HasCapacity(_waiting, out var request) && ChooseLink(request, now) is { } link)
        {
            _waiting.Dequeue();
            if (link.Waiting.Count > 0 || !TrySend(request, link, now)) link.Waiting.Enqueue(request);
        }

        Watches.Pump(now);
        foreach (var link in Links.All) link.Flush(_port, Links.RingEpoch, now);
    }

    /// <summary>A frame with responses has arrived on a lane.</summary>
    public void Received(LaneFrame frame)
    {
        if (Links.LaneOf(frame.Session) is not { } link || !link.Inbox.TryAccept(frame, out var messages)) return;
        link.OnReceived(Now);
        _silence.Heard(link);
        if (frame.NeedsAck) _port.Send(link, new LaneAck(frame.Session, frame.Sequence));
        if (frame.RingEpoch > Links.RingEpoch) Links.OnNewerRing(link, isIdle: !HasRequestsInFlight, Now);
        foreach (var item in messages) HandleResponse(link, item);
    }

    /// <summary>A response has arrived over HTTP.</summary>
    public void Received(HttpLink link, LaneItem item)
    {
        link.OnReceived(Now);
        HandleResponse(link, item);
    }

    /// <summary>A node has acknowledged frames, which frees space in the lane's window.</summary>
    public void Acknowledged(LaneAck ack)
    {
        if (Links.LaneOf(ack.Session) is not { } link) return;
        link.OnReceived(Now);
        link.SlowStart.Update(ack.PrefersOthers, Now);
        link.Outbox.Acknowledge(ack.Session, ack.Through);
        if (link.TryEndProbe(ack)) _silence.ProbeAnswered(link, link.LastReceivedAt);
        else _silence.Heard(link);
    }

    /// <summary>An HTTP request has ended. Retries the requests of the batch that have no response.</summary>
    public void BatchEnded(HttpLink link, IReadOnlyList<LaneItem> batch, BatchResult result)
    {
        var now = Now;
        Links.BatchEnded(link, batch, result, now);
        if (result is BatchResult.Busy busy)
        {
            link.Window.Adapt(busy.Rejection, link.RequestsInFlight, now);
            link.AvoidUntil = now + AvoidMilliseconds;
            _earlyHedges.OnOverloaded(now);
        }

        foreach (var item in batch)
        {
            if (_hedged.Find(item.Number) is { Hedged.Response: null } hedged) _hedged.Forget(hedged);
            if (!_pending.TryGetValue(item.Number, out var request)) continue;
            switch (result)
            {
                case BatchResult.Failed failed:
                    (link.AvoidUntil, request.TransportError) = (now + AvoidMilliseconds, failed.Reason);
                    if (failed.MayHaveExecuted) _hedged.Abandon(request);
                    request.DiscountLostAttempt(now);
                    RetryAt(request, now + BackOffOf(request));
                    break;
                // The retry budget does not apply, because a batch is rejected for its size, whatever its requests are.
                case BatchResult.Busy:
                    request.DiscountLostAttempt(now);
                    RetryAt(request, now + BackOffOf(request));
                    break;
                case BatchResult.Denied denied:
                    HandleReply(link, request, denied.Failure);
                    break;
                case BatchResult.TooLarge when batch.Count > 1:
                    SendAgain(request, isCertain: true);
                    break;
                case BatchResult.TooLarge:
                    HandleReply(link, request, new BadRequest(
                        $"The proxy at {link.Address} rejected a request of {item.Body.Length} bytes as too large. "
                        + "Raise its limit (nginx: client_max_body_size)."));
                    break;
            }
        }
    }

    /// <summary>Checks links and deadlines. Called every few milliseconds.</summary>
    public void Tick()
    {
        var now = Now;
        while (_delayed.TryPeek(out _, out var time) && time <= now) _waiting.Enqueue(_delayed.Dequeue());
        if (_waiting.Count > 0 && Links.OutageReason is { } reason) FailFast(NotReady.Unreachable(reason), now);
        Links.Tick(now, hasWaitingRequests: _waiting.Count > 0);
        Watches.Tick(now);
        if (now >= _nextCheckAt) CheckDeadlines(now);
        CheckSlowNodes();
    }

    /// <summary>The part of a tick that hedges requests. Called more often while there are requests in flight.</summary>
    public void CheckSlowNodes()
    {
        var now = Now;
        foreach (var link in Links.All)
        {
            var isExpected = link.RequestsInFlight > 0 || now < link.LagsUntil;
            if (isExpected && link is LaneLink { IsOpen: true } lane && _endedCount >= SilenceDetector<LaneLink>.WarmUpRequests)
                _silence.Expect(lane);
        }

        _silence.StallLimit = _earlyHedges.UpdateStallLimit(now);
        _silence.Tick(now);
        while (_earlyHedges.TakeDue(now) is { } slow) Hedge(slow);
    }

    /// <summary>Closes all lanes and fails all requests.</summary>
    public void Close()
    {
        foreach (var request in _pending.Values.ToList()) End(request, NotReady.ClientDisposed);
        Links.CloseAll(Now);
    }

    private bool HasWritesInFlight() => _pending.Values.Any(request => request.IsSent && request.WritesOneKey);

    private void SendFrom(Queue<PendingRequest> queue, NodeLink link, long now)
    {
        while (HasCapacity(queue, out var request))
        {
            if (link.Window.RejectionOf(request, now) is { } rejection) End(request, rejection);
            else if (!TrySend(request, link, now)) return;
            queue.Dequeue();
        }
    }

    /// <summary>Lets the requests that wait for a link choose another.</summary>
    private void TakeBackWaiting(NodeLink link)
    {
        while (link.RateBackoff.Rejected.TryDequeue(out var rejected)) _waiting.Enqueue(rejected);
        while (link.Waiting.TryDequeue(out var waiting)) _waiting.Enqueue(waiting);
    }

    /// <summary>During an outage, ends the waiting requests for which the cluster counts as down.</summary>
    private void FailFast(NotReady failure, long now)
    {
        for (var count = _waiting.Count; count > 0; count--)
        {
            var request = _waiting.Dequeue();
            if (request.Number == 0) continue;
            if (!request.IsUncertain && Links.IsKnownDown(request, now)) End(request, failure);
            else _waiting.Enqueue(request);
        }
    }

    private void HandleResponse(NodeLink link, LaneItem item)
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

        if (item.Number == ClusterLinks.RingQueryNumber) Links.RingReceived(reply, Now, item.Body.Length);
        else if (item.Number == DataCenterPoll.QueryNumber) link.Poll.Received(reply);
        else if (_pending.TryGetValue(item.Number, out var request)) HandleReply(link, request, reply);
        else if (ClientWatches.IsWatchNumber(item.Number)) Watches.Received(link, item.Number, reply);
        else if (_hedged.OnResponse(item.Number, reply) is { } read) WithdrawHedge(read);
    }

    /// <summary>Returns false if the reply is no result, and the read has gone back to an attempt that may still bring one.</summary>
    private bool AcceptHedgeReply(PendingRequest request, LinkAttempt first, ClientReply reply)
    {
        if (request.Kind == MessageKind.Get && !request.IsReadResult(reply) && !first.Link.IsSilent)
        {
            WithdrawHedge(request);
            return false;
        }

        if (first.Link.LastReceivedAt < request.SentAt) first.Link.LagsUntil = Now + (long)_settings.SilenceLimit.TotalMilliseconds;
        return true;
    }

    private void HandleReply(NodeLink link, PendingRequest request, ClientReply reply)
    {
        link.Window.Adapt(reply, link.RequestsInFlight, link.LastReceivedAt);
        _keyWindows.OnReply(request, reply);
        if (reply is Overloaded { IsForOneKey: false } or RateLimited) _earlyHedges.OnOverloaded(Now);
        if (request.Hedged is { Response: null } first && !AcceptHedgeReply(request, first, reply)) return;
        if (reply is RateLimited limited && link.IsOpen)
        {
            link.RateBackoff.OnRejected(limited, Now);
            BeginNextAttempt(request);
            link.RateBackoff.Rejected.Enqueue(request);
            return;
        }

        link.RateBackoff.OnServed();
        if (reply is StaleWrite stale && request.TryRestamp(stale))
        {
            SendAgain(request, isCertain: true);
            return;
        }

        if (reply is not RequestFailure failure)
        {
            _retryBudget.OnSucceeded();
            _earlyHedges.OnSucceeded(request);
            End(request, reply);
            return;
        }

        var now = Now;
        if (failure.IsOverdue && now < request.Deadline)
        {
            if (WriteRetries.IsResentAsRetry(++request.OverdueCount)) request.MarkAsRetry();
            SendAgain(request, isCertain: failure is not RequestTimeout);
            // The same node is the best choice, because it orders the key's writes.
            request.Link = null;
            return;
        }

        // The first attempt waits for the same key. Further retries would only leave the outcome unknown.
        if (failure is Overloaded { IsForOneKey: true } && HedgedAttempts.IsRejectedHedge(request, failure))
        {
            WithdrawHedge(request);
            return;
        }

        var pause = RetryRule.Client.PauseAfter(failure, request.BackoffCount, request.Deadline - now, _random.NextDouble());
        if (failure is Overloaded { IsForOneKey: false }) _silence.Overloaded(now);
        var isOutageConfirmed = !MayOutlastByFailover(failure) && request.ConfirmsOutage(failure);
        if (pause is not { } wait || isOutageConfirmed
            || (RetryRule.Classify(failure) == FailureClass.Overload && !MayRetryOverload(link, now)))
        {
            if (HedgedAttempts.IsRejectedHedge(request, failure)) WithdrawHedge(request);
            else End(request, WriteRetries.Report(failure, request.IsUncertain));
            return;
        }

        // The node did not execute the request, so the next attempt does not need the retry flag.
        if (reply is NotReady) link.AvoidUntil = now + AvoidMilliseconds;
        if (reply is Overloaded { IsForOneKey: false } overloaded)
            link.AvoidUntil = now + (long)Math.Clamp(overloaded.RetryAfter.TotalMilliseconds, 1, 1000);
        if (reply is StaleRing) Links.QueryRing(link, now);
        // A node that has sent its clients away is no sign of trouble at the others.
        if (reply is NotReady && link.SlowStart.IsSuspended && request.Attempts == 1) SendAgain(request, isCertain: true);
        else RetryAt(request, now + wait);

        // A second coordinator would only make the replicas of a hot key diverge.
        if (reply is Overloaded { IsForOneKey: true }) request.Link = null;
    }

    /// <summary>True for an outage within one data center, which the client may be about to leave.</summary>
    private bool MayOutlastByFailover(RequestFailure failure) =>
        _settings.AllowsDataCenterFailover && failure is NotEnoughReplicas { DataCenter.Length: > 0 };

    /// <summary>A request beyond the window will wait for it, so its retry adds no load.</summary>
    private bool MayRetryOverload(NodeLink link, long now) =>
        link.Window.IsExceededBy(link.RequestsInFlight) || _retryBudget.TryTake(now);

    private long BackOffOf(PendingRequest request) => RetryRule.Client.Backoff.Milliseconds(request.BackoffCount, _random.NextDouble());

    private void RetryAt(PendingRequest request, long time)
    {
        request.BackoffCount++;
        BeginNextAttempt(request);
        _delayed.Enqueue(request, time);
    }

    /// <summary>
    /// Takes back the requests of a closed link. Those that a lane had sent may have been executed; batches end by themselves.
    /// </summary>
    private void Requeue(NodeLink link, IReadOnlyList<ulong> dropped)
    {
        if (link is LaneLink lane)
        {
            _silence.Forget(lane);
            Watches.LaneClosed(lane);
            _hedged.ForgetAll(attempt => attempt.Link == link);
            var unsent = dropped.ToHashSet();
            foreach (var request in _pending.Values.Where(request => request.IsSent && request.Link == link).ToList())
            {
                request.DiscountLostAttempt(Now);
                SendAgain(request, isCertain: unsent.Contains(request.Number));
            }
        }

        TakeBackWaiting(link);
    }

    /// <summary>Ends the requests whose deadline has passed, and resends those whose node has not responded in time.</summary>
    private void CheckDeadlines(long now)
    {
        List<PendingRequest> due = [];
        _nextCheckAt = long.MaxValue;
        foreach (var request in _pending.Values)
        {
            var time = CheckTimeOf(request);
            if (time <= now) due.Add(request);
            _nextCheckAt = Math.Min(_nextCheckAt, time);
        }

        foreach (var request in due)
        {
            if (request.Deadline <= now) End(request, DeadlineFailure(request, now));
            else SendAgain(request, isCertain: TryWithdraw(request));
        }
    }

    /// <summary>The response limit doubles with each attempt, so that an overloaded cluster does not get even more requests.</summary>
    private long CheckTimeOf(PendingRequest request)
    {
        if (!request.IsSent) return request.Deadline;
        if (request.IsLargeTransaction) return request.DeadlineOfAttempt(request.SentAt);
        return Math.Min(request.Deadline, request.SentAt + (_responseLimit << Math.Clamp(request.Attempts - 1, 0, 6)) + 1);
    }

    /// <summary>Names the connection problem, the rate limit or the overload if the request has certainly had no effect.</summary>
    private RequestFailure DeadlineFailure(PendingRequest request, long now)
    {
        if (request.IsSent || request.IsUncertain) return new RequestTimeout(0, 0);
        if ((request.TransportError ?? Links.OutageReason) is { } reason) return NotReady.Unreachable(reason);
        if (KeyWindows.RejectionOf(request, now) is { } paced) return paced;
        foreach (var link in Links.All)
        {
            if (link.RateBackoff.RecentRejection(now) is { } limited) return limited;
            if (link.Window.RejectionOf(request, now) is { } overloaded) return overloaded;
        }

        return new RequestTimeout(0, 0);
    }

    private void SendAgain(PendingRequest request, bool isCertain)
    {
        if (!isCertain) _hedged.Abandon(request);
        BeginNextAttempt(request);
        _waiting.Enqueue(request);
    }

    /// <summary>Takes back a write that is still queued for its lane. If it were sent later, the node could not tell its age.</summary>
    private static bool TryWithdraw(PendingRequest request) =>
        request.Link is LaneLink lane && lane.Outbox.TryWithdrawWrite(request.Number);

    private void OnResponsivenessChanged(LaneLink lane, Responsiveness verdict)
    {
        lane.Responsiveness = verdict;
        if (verdict == Responsiveness.Responsive) return;
        if (verdict == Responsiveness.Stalled) _earlyHedges.OnStalled(lane);
        else HedgeAll(lane);
        TakeBackWaiting(lane);
    }

    /// <summary>Skips large transactions, whose copies would compete for their keys.</summary>
    private void HedgeAll(LaneLink lane)
    {
        foreach (var request in _pending.Values.Where(request => request.IsSent && request.Link == lane).ToList())
        {
            if (!request.IsLargeTransaction && HedgedAttempts.CanHedge(request)) Hedge(request);
        }
    }

    private void Hedge(PendingRequest request)
    {
        if (!TryWithdraw(request))
        {
            if (request.WritesOneKey) ClientLog.WriteHedged(_settings.Log, request.Link!.Address, Now - request.SentAt);
            _hedged.Hedge(request);
        }

        BeginNextAttempt(request);
        _waiting.Enqueue(request);
    }

    private void WithdrawHedge(PendingRequest request)
    {
        var attempt = _hedged.Withdraw(request);
        Remove(request);
        request.Number = attempt.Number;
        _pending.Add(request.Number, request);
        MarkSent(request, attempt.Link, attempt.SentAt);
        if (attempt.Response is ClientReply reply) HandleReply(attempt.Link, request, reply);
    }

    private NodeLink? ChooseLink(PendingRequest request, long now)
    {
        var link = Links.Choose(request.Token, request.Link, now, isRead: request.Kind == MessageKind.Get);
        return link is not null && _earlyHedges.CanBypass(request, link, now) ? Links.Choose(request.Token, previous: link, now) : link;
    }

    /// <summary>Finds the next request to send. Returns false if the queue is empty or the in-flight limit is reached.</summary>
    private bool HasCapacity(Queue<PendingRequest> queue, out PendingRequest request)
    {
        while (queue.TryPeek(out request!))
        {
            if (request.IsCanceled) Cancel(request);
            if (request.Number != 0) return _inFlight < _settings.RequestsInFlight;
            queue.Dequeue();
        }

        return false;
    }

    private bool TrySend(PendingRequest request, NodeLink link, long now)
    {
        if (KeyWindows.RejectionOf(request, now) is { } paced)
        {
            End(request, paced);
            return true;
        }

        if (_keyWindows.TryHold(request)) return true;
        if (!link.Window.Allows(link.RequestsInFlight) || !link.RateBackoff.Allows(link.RequestsInFlight, now)) return false;
        var body = request.BodyAt(now);
        if (request.Trace is { } trace) body = trace.Prepend(body);
        if (!link.TryEnqueue(request.Number, request.Kind, body, request.DeadlineOfAttempt(now), now)) return false;
        request.Attempts++;
        MarkSent(request, link, now);
        _earlyHedges.OnSent(request);
        return true;
    }

    private void MarkSent(PendingRequest request, NodeLink link, long sentAt)
    {
        (request.Link, request.SentAt, request.IsSent, request.TransportError) = (link, sentAt, true, null);
        link.RequestsInFlight++;
        _inFlight++;
        _nextCheckAt = Math.Min(_nextCheckAt, CheckTimeOf(request));
    }

    /// <summary>Gives a request a new number, so that responses to its last attempt are ignored.</summary>
    private void BeginNextAttempt(PendingRequest request)
    {
        Remove(request);
        AssignNumber(request);
        _nextCheckAt = Math.Min(_nextCheckAt, request.Deadline);
    }

    private void End(PendingRequest request, ClientReply reply)
    {
        Remove(request);
        _hedged.Forget(request);
        _keyWindows.OnEnded(request);
        _endedCount++;
        _port.Complete(request, reply);
    }

    private void AssignNumber(PendingRequest request)
    {
        request.Number = ++_lastNumber;
        _pending.Add(request.Number, request);
    }

    private void Remove(PendingRequest request)
    {
        _pending.Remove(request.Number);
        request.Number = 0;
        if (!request.IsSent) return;
        request.IsSent = false;
        request.Link!.RequestsInFlight--;
        _inFlight--;
    }
}
