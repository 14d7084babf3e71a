using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The way from the HTTP API to the router of the current actor system. While a new actor system replaces the old one, requests wait for the new
/// router. Any thread.
/// </summary>
internal sealed class RouterHandle
{
    private readonly TimeSpan _grace;
    private readonly ReadLimiter _reads;
    private volatile Tenure _tenure = new();
    private volatile bool _isClosed;
    private int _inFlight;

    /// <param name="grace">Added to a request's own timeout before the request is given up. A running router always answers earlier.</param>
    /// <param name="reads">Limits the reads that are under way for HTTP clients.</param>
    public RouterHandle(TimeSpan grace, ReadLimiter reads) => (_grace, _reads) = (grace, reads);

    /// <summary>The expected size of the response to a read.</summary>
    public long ExpectedReadBytes => _reads.Estimate;

    /// <summary>The time during which one router takes the requests.</summary>
    private sealed class Tenure
    {
        public TaskCompletionSource<IActorRef> Router { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Cancelled when the router no longer answers.</summary>
        public CancellationTokenSource End { get; } = new();
    }

    /// <summary>Gives requests to this router from now on, those that have waited for one included.</summary>
    public void Use(IActorRef router) => _tenure.Router.TrySetResult(router);

    /// <summary>
    /// Takes the requests away from the router, which is about to stop. New requests wait for the next router. Those under way have some more time to
    /// be answered; after that reads wait for the next router too, and writes end with a timeout.
    /// </summary>
    public async Task WithdrawAsync(TimeSpan patience)
    {
        var last = Interlocked.Exchange(ref _tenure, new Tenure());
        last.Router.TrySetCanceled();
        var until = Environment.TickCount64 + (long)patience.TotalMilliseconds;
        using var looks = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        while (Volatile.Read(ref _inFlight) > 0 && Environment.TickCount64 < until) await looks.WaitForNextTickAsync().ConfigureAwait(false);
        await last.End.CancelAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Ends all requests because the node stops. Those under way have some more time, however long their own timeouts are, and then get an answer. New
    /// ones are refused.
    /// </summary>
    public Task CloseAsync(TimeSpan patience)
    {
        _isClosed = true;
        return WithdrawAsync(patience);
    }

    /// <summary>Sends a request to the router. A read that one router leaves unanswered is sent to the next one.</summary>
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
    /// True for requests that must not be repeated or reported as not done when the router leaves them unanswered: nobody knows whether such a write
    /// took effect. The client gets a timeout.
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
                return new NotReady("its actor system is being restarted");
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
                return IsWrite(request) ? new RequestTimeout(0, 0) : new NotReady("its router did not answer");
            }
            finally
            {
                Interlocked.Decrement(ref _inFlight);
            }
        }

        TimeSpan Left() => TimeSpan.FromMilliseconds(Math.Max(1, until - Environment.TickCount64));
    }
}
