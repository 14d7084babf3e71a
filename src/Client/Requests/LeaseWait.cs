namespace AkkaKv.Protocol;

/// <summary>Waits in the queue of a lease, for the .NET client and for HTTP callers.</summary>
/// <remarks>
/// A waiter watches the key, and tries again when it changes. It also polls, because that keeps its place in the queue, and because a lease
/// expires without a change. Without a watch, it polls more often.
/// </remarks>
internal static class LeaseWait
{
    private const double PausePerPlaceMilliseconds = 5;
    private const double LongestPauseMilliseconds = 500;

    /// <summary>A third of the time after which a silent waiter loses its place.</summary>
    private const double WatchingPauseMilliseconds = 1_000;

    /// <summary>Repeats the request until the lease is granted, a request fails, or the wait is over.</summary>
    /// <returns>The last response, and the timestamp at which its request was sent. A granted lease counts from then.</returns>
    public static async Task<(ClientReply Reply, long SentAt)> RunAsync(
        Func<WriteRequest, CancellationToken, Task<ClientReply>> send,
        Func<WatchKeys, CancellationToken, IAsyncEnumerable<WatchBatch>> watch,
        Acquire request,
        TimeSpan wait,
        TimeProvider time,
        CancellationToken cancellationToken)
    {
        var started = time.GetTimestamp();
        var (waitersAhead, advancedAt) = (0, started);
        using var signal = new LeaseSignal(watch, request.Key);
        while (true)
        {
            // Take the signal first, so that a release during the request is not missed.
            var change = signal.NextChange;
            var sentAt = time.GetTimestamp();
            var isWaiting = time.GetElapsedTime(started) < wait;
            var reply = await send(request with { IsWaiting = isWaiting }, cancellationToken).ConfigureAwait(false);
            if (reply is not LeaseHeld held || !isWaiting) return (reply, sentAt);

            signal.Start();
            if (held.WaitersAhead != waitersAhead) (waitersAhead, advancedAt) = (held.WaitersAhead, sentAt);
            var pause = signal.SeesHolder ? WatchingPauseMilliseconds : PollingPause(waitersAhead, time.GetElapsedTime(advancedAt));
            var limit = Math.Min(held.RunsOutIn.TotalMilliseconds, (wait - time.GetElapsedTime(started)).TotalMilliseconds);
            await PauseAsync(Math.Max(1, Math.Min(pause, limit)), change, waitersAhead, time, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>The lease stays unused until the first waiter polls, so poll often near the front of a queue that is moving.</summary>
    private static double PollingPause(int waitersAhead, TimeSpan sinceAdvance) =>
        Math.Min(LongestPauseMilliseconds, Math.Max(PausePerPlaceMilliseconds * (waitersAhead + 1), sinceAdvance.TotalMilliseconds / 4));

    /// <summary>Waits for the pause or a change. Waiters further back react later, so that they do not all retry at once.</summary>
    private static async Task PauseAsync(double pause, Task change, int waitersAhead, TimeProvider time, CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var timer = Task.Delay(TimeSpan.FromMilliseconds(pause), time, stop.Token);
        // The second waiter may have become the first since its last request.
        if (await Task.WhenAny(timer, change).ConfigureAwait(false) == change && waitersAhead > 1)
        {
            var stagger = TimeSpan.FromMilliseconds(PausePerPlaceMilliseconds * (waitersAhead - 1));
            await Task.WhenAny(timer, Task.Delay(stagger, time, stop.Token)).ConfigureAwait(false);
        }

        await stop.CancelAsync().ConfigureAwait(false);
        cancellation.ThrowIfCancellationRequested();
    }
}
