using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Forwards HTTP and Redis requests to the current actor system's router. While the actor system restarts, requests wait for the new
/// router. Thread-safe.
/// </summary>
internal sealed class RouterHandle
{
    private readonly TimeSpan _grace;
    private readonly ReadLimiter _reads;
    private volatile Tenure _tenure = new();
    private volatile bool _isClosed;

    /// <param name="grace">Added to a request's timeout before it is abandoned. A running router always replies sooner.</param>
    /// <param name="reads">Limits concurrent reads from HTTP clients.</param>
    public RouterHandle(TimeSpan grace, ReadLimiter reads) => (_grace, _reads) = (grace, reads);

    /// <summary>The expected size of the response to a read.</summary>
    public long ExpectedReadBytes => _reads.Estimate;

    /// <summary>The period during which one router receives the requests.</summary>
    private sealed class Tenure
    {
        public TaskCompletionSource<IActorRef> Router { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public PendingCalls Calls { get; } = new();
    }

    /// <summary>A call whose owner sends its requests to the router itself.</summary>
    internal readonly record struct Registration(
        IActorRef Router, PendingCalls Calls, LinkedListNode<(IPendingCall Call, long Deadline)> Entry)
    {
        /// <summary>True if the router will no longer reply.</summary>
        public bool IsWithdrawn => Calls.IsClosed;

        /// <summary>Call once, when all requests have been answered or abandoned.</summary>
        public void Remove() => Calls.Remove(Entry);
    }

    /// <summary>Sends new and waiting requests to this router.</summary>
    public void Use(IActorRef router) => _tenure.Router.TrySetResult(router);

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
    public async Task<ClientReply> AskAsync(IProtocolMessage request, TimeSpan timeout, EventLoop? resumeOn = null)
    {
        var reads = IsWrite(request) ? null : _reads;
        if (reads is not null && !await reads.TryEnterAsync(timeout).ConfigureAwait(false)) return new Overloaded(TimeSpan.FromSeconds(1));
        try
        {
            var deadline = Environment.TickCount64 + (long)(timeout + _grace).TotalMilliseconds;
            while (true)
            {
                if (_isClosed) return new NotReady("it is stopping");
                var tenure = _tenure;
                if (!tenure.Router.Task.IsCompletedSuccessfully)
                {
                    if (await WaitAsync(tenure, deadline).ConfigureAwait(false)) continue;
                    return new NotReady("its actor system is restarting");
                }

                var router = await tenure.Router.Task.ConfigureAwait(false);
                var call = new HttpCall(router.Path, reads, resumeOn);
                if (tenure.Calls.TryAdd(call, deadline) is not { } entry) continue;
                if (resumeOn is { IsHere: true } && request is ClientRequest single) HttpCalls.Add(resumeOn, router, single, call);
                else router.Tell(request, call);
                var reply = await call.Reply.ConfigureAwait(false);
                tenure.Calls.Remove(entry);
                if (reply is not null) return reply;
                if (IsWrite(request)) return new RequestTimeout(0, 0);
                if (!tenure.Calls.IsClosed) return new NotReady("its router did not respond");
            }
        }
        finally
        {
            reads?.Leave();
        }
    }

    /// <summary>
    /// Registers a call with the current router, so that it gets the grace period of <see cref="WithdrawAsync"/> and is abandoned after it.
    /// Returns false if there is no router; <see cref="AskAsync"/> waits for the next one.
    /// </summary>
    /// <param name="call">The call.</param>
    /// <param name="deadline">When its last request times out, as a value of <see cref="Environment.TickCount64"/>.</param>
    /// <param name="registration">The router to send to.</param>
    public bool TryRegister(IPendingCall call, long deadline, out Registration registration)
    {
        var tenure = _tenure;
        var entry = !_isClosed && tenure.Router.Task.IsCompletedSuccessfully
            ? tenure.Calls.TryAdd(call, deadline + (long)_grace.TotalMilliseconds)
            : null;
        registration = entry is null ? default : new Registration(tenure.Router.Task.Result, tenure.Calls, entry);
        return entry is not null;
    }

    /// <summary>Updates <see cref="ExpectedReadBytes"/> with the reply to a registered call's read.</summary>
    public void RecordRead(ClientReply reply) => _reads.RecordResponse(reply);

    /// <summary>
    /// True for requests whose outcome is unknown if the router does not reply. They must not be retried or reported as not applied, so the
    /// client gets a timeout.
    /// </summary>
    public static bool IsWrite(IProtocolMessage request) => request is WriteRequest or MultiPut;

    /// <summary>Waits until a tenure has its router or is withdrawn. Returns false at the deadline.</summary>
    private static async Task<bool> WaitAsync(Tenure tenure, long deadline)
    {
        Task wait = tenure.Router.Task.WaitAsync(TimeSpan.FromMilliseconds(Math.Max(1, deadline - Environment.TickCount64)));
        await wait.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !wait.IsFaulted;
    }
}
