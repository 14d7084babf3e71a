using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Forwards HTTP and Redis requests to the current actor system's routers. While the actor system restarts, requests wait for the new
/// ones. Thread-safe.
/// </summary>
internal sealed class RouterHandle
{
    /// <summary>The requests that this thread's HTTP loop has read in its current iteration.</summary>
    [ThreadStatic]
    private static (Outgoing<RouterRequest>? Requests, bool IsFlushScheduled) _batch;

    private readonly TimeSpan _grace;
    private volatile Tenure _tenure = new();
    private volatile bool _isClosed;

    /// <param name="grace">Added to a request's timeout before it is abandoned. A running router always replies sooner.</param>
    /// <param name="reads">Limits the concurrent listings and multi-key reads of HTTP clients.</param>
    public RouterHandle(TimeSpan grace, ReadLimiter reads) => (_grace, Reads) = (grace, reads);

    public NodeMeters Meters { get; init; } = NodeMeters.Unobserved;

    /// <summary>Counts and returns the rejection of a request that has waited in vain before it reached a router.</summary>
    public Overloaded Refuse(OverloadReason reason) => Meters.Refuse(Overloaded.Of(reason, 1_000));

    public ReadLimiter Reads { get; }

    /// <summary>The period during which one actor system's routers receive the requests.</summary>
    private sealed class Tenure
    {
        public TaskCompletionSource<Routers> Router { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public PendingCalls Calls { get; } = new();
    }

    /// <summary>A pending call, and the routers to send its requests to.</summary>
    internal readonly record struct Registration(
        Routers Routers, PendingCalls Calls, LinkedListNode<(IPendingCall Call, long Deadline)> Entry)
    {
        /// <summary>The reply to an abandoned request; null if it is a read that must be sent to the next router.</summary>
        public ClientReply? FailureOf(IProtocolMessage request) =>
            IsWrite(request) ? new RequestTimeout(0, 0) : Calls.IsClosed ? null : new NotReady("its router did not respond");

        /// <summary>Call once, when all requests have been answered or abandoned.</summary>
        public void Remove() => Calls.Remove(Entry);
    }

    /// <summary>Sends new and waiting requests to these routers.</summary>
    public void Use(Routers routers) => _tenure.Router.TrySetResult(routers);

    /// <summary>
    /// Detaches the router, which is about to stop. New requests wait for the next router. In-flight requests get a grace period; after it,
    /// reads also wait for the next router, and writes fail with a timeout.
    /// </summary>
    public async Task WithdrawAsync(TimeSpan gracePeriod)
    {
        var last = Interlocked.Exchange(ref _tenure, new Tenure());
        last.Router.TrySetCanceled();
        var until = Environment.TickCount64 + (long)gracePeriod.TotalMilliseconds;
        using var poll = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        while (!last.Calls.IsEmpty && Environment.TickCount64 < until)
            await poll.WaitForNextTickAsync().ConfigureAwait(false);
        last.Calls.Close();
    }

    /// <summary>
    /// Rejects new requests because the node is stopping. In-flight requests get a grace period, regardless of their own timeouts, and then
    /// fail.
    /// </summary>
    public Task CloseAsync(TimeSpan gracePeriod)
    {
        _isClosed = true;
        return WithdrawAsync(gracePeriod);
    }

    /// <summary>
    /// Sends a request to the router. If the router stops before it replies to a read, the read is retried on the next one.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="timeout">The request's timeout.</param>
    /// <param name="resumeOn">The calling HTTP loop, if the caller may continue on it; null to continue on the thread pool.</param>
    /// <param name="isAdmitted">True if the caller holds a <see cref="RequestTicket"/> for the request.</param>
    public async Task<ClientReply> AskAsync(IProtocolMessage request, TimeSpan timeout, EventLoop? resumeOn = null, bool isAdmitted = false)
    {
        var reads = IsWrite(request) ? null : Reads;
        // A get waits at its coordinator instead, and only if its own row is large.
        var isLimited = reads is not null && request is not Get;
        if (isLimited && !await Reads.TryEnterAsync(timeout).ConfigureAwait(false)) return Refuse(OverloadReason.Reads);
        try
        {
            var deadline = Environment.TickCount64 + (long)(timeout + _grace).TotalMilliseconds;
            var isLarge = request is Transact transaction && TransactionLimits.IsLarge(transaction);
            var replyDeadline = isLarge ? deadline + (long)TransactionLimits.LongestRun.TotalMilliseconds : deadline;
            while (true)
            {
                if (_isClosed) return new NotReady("it is stopping");
                var tenure = _tenure;
                if (!tenure.Router.Task.IsCompletedSuccessfully)
                {
                    if (await WaitAsync(tenure, deadline).ConfigureAwait(false)) continue;
                    return new NotReady("its actor system is restarting");
                }

                var routers = await tenure.Router.Task.ConfigureAwait(false);
                var router = routers.Of(request);
                var call = new HttpCall(router.Path, reads, resumeOn);
                if (tenure.Calls.TryAdd(call, replyDeadline) is not { } entry) continue;
                var envelope = new RouterRequest(0, request, timeout, call) { IsAdmitted = isAdmitted };
                if (resumeOn is { IsHere: true } && request is ClientRequest) AddToBatch(resumeOn, router, envelope);
                else router.Tell(request is MultiRequest or Transact ? request : envelope, call);
                var reply = await call.Reply.ConfigureAwait(false);
                tenure.Calls.Remove(entry);
                reply ??= new Registration(routers, tenure.Calls, entry).FailureOf(request);
                if (reply is not null) return reply;
            }
        }
        finally
        {
            if (isLimited) Reads.Leave();
        }
    }

    /// <summary>
    /// Registers a call with the current router, so that it gets the grace period of <see cref="WithdrawAsync"/> and is abandoned after it.
    /// Returns false if there is no router; <see cref="AskAsync"/> waits for the next one.
    /// </summary>
    /// <param name="call">The call.</param>
    /// <param name="deadline">When its last request times out, as a value of <see cref="Environment.TickCount64"/>.</param>
    /// <param name="registration">The routers to send to.</param>
    public bool TryRegister(IPendingCall call, long deadline, out Registration registration)
    {
        var tenure = _tenure;
        var entry = !_isClosed && tenure.Router.Task.IsCompletedSuccessfully
            ? tenure.Calls.TryAdd(call, deadline + (long)_grace.TotalMilliseconds)
            : null;
        registration = entry is null ? default : new Registration(tenure.Router.Task.Result, tenure.Calls, entry);
        return entry is not null;
    }

    /// <summary>
    /// True for requests whose outcome is unknown if the router does not reply. They must not be retried or reported as not applied, so the
    /// client gets a timeout.
    /// </summary>
    public static bool IsWrite(IProtocolMessage request) =>
        request is WriteRequest or MultiPut or StepVector or Transact { IsReadOnly: false };

    /// <summary>Sends a request at the end of the iteration, so that requests share a wake-up, frames and log batches.</summary>
    private static void AddToBatch(EventLoop loop, IActorRef router, RouterRequest request)
    {
        (_batch.Requests ??= new()).Add(router, request);
        if (_batch.IsFlushScheduled) return;
        _batch.IsFlushScheduled = true;
        loop.Post(LoopStage.Send, static requests =>
        {
            _batch.IsFlushScheduled = false;
            ((Outgoing<RouterRequest>)requests).Flush(ActorRefs.Nobody);
        }, _batch.Requests);
    }

    /// <summary>Waits until a tenure has its router or is withdrawn. Returns false at the deadline.</summary>
    private static async Task<bool> WaitAsync(Tenure tenure, long deadline)
    {
        Task wait = tenure.Router.Task.WaitAsync(TimeSpan.FromMilliseconds(Math.Max(1, deadline - Environment.TickCount64)));
        await wait.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !wait.IsFaulted;
    }
}
