using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Forwards HTTP requests to the current actor system's router. While the actor system restarts, requests wait for the new router.
/// Thread-safe.
/// </summary>
internal sealed class RouterHandle
{
    private readonly TimeSpan _grace;
    private readonly ReadLimiter _reads;
    private volatile Tenure _tenure = new();
    private volatile bool _isClosed;
    private int _inFlight;

    /// <param name="grace">Added to a request's timeout before it is abandoned. A running router always replies sooner.</param>
    /// <param name="reads">Limits concurrent reads from HTTP clients.</param>
    public RouterHandle(TimeSpan grace, ReadLimiter reads) => (_grace, _reads) = (grace, reads);

    /// <summary>The expected size of the response to a read.</summary>
    public long ExpectedReadBytes => _reads.Estimate;

    /// <summary>The period during which one router receives the requests.</summary>
    private sealed class Tenure
    {
        public TaskCompletionSource<IActorRef> Router { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Canceled when the router will no longer reply.</summary>
        public CancellationTokenSource End { get; } = new();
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
        while (Volatile.Read(ref _inFlight) > 0 && Environment.TickCount64 < until)
            await poll.WaitForNextTickAsync().ConfigureAwait(false);
        await last.End.CancelAsync().ConfigureAwait(false);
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
    public async Task<ClientReply> AskAsync(IProtocolMessage request, TimeSpan timeout)
    {
        if (IsWrite(request)) return await AskAsync(request, timeout, null).ConfigureAwait(false);
        if (!await _reads.TryEnterAsync(timeout).ConfigureAwait(false)) return new Overloaded(TimeSpan.FromSeconds(1));
        try
        {
            return await AskAsync(request, timeout, _reads).ConfigureAwait(false);
        }
        finally
        {
            _reads.Leave();
        }
    }

    /// <summary>
    /// True for requests whose outcome is unknown if the router does not reply. They must not be retried or reported as not applied, so the
    /// client gets a timeout.
    /// </summary>
    private static bool IsWrite(IProtocolMessage request) => request is WriteRequest or MultiPut;

    private async Task<ClientReply> AskAsync(IProtocolMessage request, TimeSpan timeout, ReadLimiter? reads)
    {
        var until = Environment.TickCount64 + (long)(timeout + _grace).TotalMilliseconds;
        while (true)
        {
            if (_isClosed) return new NotReady("it is stopping");
            var tenure = _tenure;
            IActorRef router;
            try
            {
                router = await tenure.Router.Task.WaitAsync(Left()).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                continue;
            }
            catch (TimeoutException)
            {
                return new NotReady("its actor system is restarting");
            }

            Interlocked.Increment(ref _inFlight);
            try
            {
                var call = new HttpCall(router.Path, reads);
                router.Tell(request, call);
                return await call.Reply.WaitAsync(Left(), tenure.End.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (tenure.End.IsCancellationRequested)
            {
                if (IsWrite(request)) return new RequestTimeout(0, 0);
            }
            catch (TimeoutException)
            {
                return IsWrite(request) ? new RequestTimeout(0, 0) : new NotReady("its router did not respond");
            }
            finally
            {
                Interlocked.Decrement(ref _inFlight);
            }
        }

        TimeSpan Left() => TimeSpan.FromMilliseconds(Math.Max(1, until - Environment.TickCount64));
    }
}
