namespace AkkaKv.Protocol;

/// <summary>Waits in the queue of a lease, for the .NET client and for HTTP callers.</summary>
internal static class LeaseWait
{
    private const double PausePerPlaceMilliseconds = 5;
    private const double LongestPauseMilliseconds = 500;

    /// <summary>Polls until the lease is granted, a request fails, or the wait is over.</summary>
    /// <returns>The last response, and the timestamp at which its request was sent. A granted lease counts from then.</returns>
    public static async Task<(ClientReply Reply, long SentAt)> RunAsync(
        Func<WriteRequest, CancellationToken, Task<ClientReply>> send,
        Acquire request,
        TimeSpan wait,
        TimeProvider time,
        CancellationToken cancellationToken)
    {
        var started = time.GetTimestamp();
        var (waitersAhead, advancedAt) = (0, started);
        while (true)
        {
            var sentAt = time.GetTimestamp();
            var isWaiting = time.GetElapsedTime(started) < wait;
            var reply = await send(request with { IsWaiting = isWaiting }, cancellationToken).ConfigureAwait(false);
            if (reply is not LeaseHeld held || !isWaiting) return (reply, sentAt);

            // The lease stays unused until the first waiter polls, so poll often near the front of a queue that is moving.
            if (held.WaitersAhead != waitersAhead) (waitersAhead, advancedAt) = (held.WaitersAhead, sentAt);
            var pause = Math.Max(PausePerPlaceMilliseconds * (waitersAhead + 1), time.GetElapsedTime(advancedAt).TotalMilliseconds / 4);
            var limit = Math.Min(held.RunsOutIn.TotalMilliseconds, (wait - time.GetElapsedTime(started)).TotalMilliseconds);
            pause = Math.Clamp(Math.Min(pause, limit), 1, LongestPauseMilliseconds);
            await Task.Delay(TimeSpan.FromMilliseconds(pause), time, cancellationToken).ConfigureAwait(false);
        }
    }
}
