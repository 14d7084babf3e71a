using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Hides brief failures, such as a ring change or the loss of a peer, because Redis clients do not expect them.</summary>
internal static class RetryingRequests
{
    /// <summary>Resends a request until the request timeout has passed, as long as it certainly had no effect.</summary>
    public static async ValueTask<ClientReply> SendWithRetriesAsync(this IClusterClient cluster, IProtocolMessage request)
    {
        var started = cluster.Time.GetTimestamp();
        for (var failures = 1; ; failures++)
        {
            var reply = await cluster.SendAsync(request).ConfigureAwait(false);
            var isRetriable = reply is RequestFailure { IsTransient: true } && (reply is not RequestTimeout || request is not WriteRequest);
            if (!isRetriable || cluster.Time.GetElapsedTime(started) >= cluster.RequestTimeout) return reply;
            await cluster.BackOffAsync(failures).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Finds out whether a write to a strong key took effect, by resending it with the same write ID. Returns a
    /// <see cref="RequestTimeout"/> if that is still unknown when the request timeout has passed.
    /// </summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="write">A write whose first attempt timed out.</param>
    /// <param name="started">The timestamp of the first attempt.</param>
    public static async ValueTask<ClientReply> ResolveAsync(this IClusterClient cluster, WriteRequest write, long started)
    {
        for (var failures = 1; cluster.Time.GetElapsedTime(started) < cluster.RequestTimeout; failures++)
        {
            await cluster.BackOffAsync(failures).ConfigureAwait(false);
            var remaining = cluster.RequestTimeout - cluster.Time.GetElapsedTime(started);
            if (remaining < TimeSpan.FromMilliseconds(1) || !cluster.Ring!.Conflicts.IsStrong(write.Key.Span)) break;
            var retry = write with { WriteId = write.WriteId!.Value.AsRetry(), Timeout = remaining };
            var reply = await cluster.SendAsync(retry).ConfigureAwait(false);
            // Any other failure says nothing about the earlier attempts.
            if (reply is WriteDone or RequestFailure { Outcome: AttemptOutcome.Final }) return reply;
        }

        return new RequestTimeout(0, 0);
    }

    /// <summary>Waits for 4 to 128 ms, depending on the number of consecutive failures.</summary>
    public static ValueTask BackOffAsync(this IClusterClient cluster, int failures) =>
        cluster.DelayAsync((int)new Backoff(4, 128).Milliseconds(failures - 1));
}
