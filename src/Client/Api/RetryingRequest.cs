using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Retries a request through brief outages, which would otherwise abort a long-running job.</summary>
internal static class RetryingRequest
{
    /// <summary>Retries stop after this multiple of the request timeout.</summary>
    private const int TimeoutMultiple = 6;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Retries one page of a listing until its timeout. Pages after the first wait longer for a slow or overloaded cluster, but not
    /// for an outage.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="request">A <see cref="ListKeys"/> or a <see cref="Scan"/>.</param>
    /// <param name="isFirst">True for the first page.</param>
    /// <param name="cancellationToken">Stops the wait.</param>
    public static async Task<ClientReply> ReadPageAsync(
        IAkkaKvClient client, IClientRequest request, bool isFirst, CancellationToken cancellationToken)
    {
        var time = client.Options.TimeProvider;
        var timeout = request.Timeout ?? client.Options.Timeout;
        var began = time.GetTimestamp();
        var reply = await client.SendAsync(request, cancellationToken).ConfigureAwait(false);
        while (reply is RequestFailure { IsTransient: true } failure)
        {
            var isOutage = failure is NotEnoughReplicas or NotReady;
            var limit = isFirst || isOutage ? timeout : TimeoutMultiple * timeout;
            var pause = PauseAfter(failure);
            var left = limit - time.GetElapsedTime(began) - pause;
            if (left < Pause) return failure;

            await Task.Delay(pause, time, cancellationToken).ConfigureAwait(false);
            var isShortened = left < timeout;
            reply = await client.SendAsync(isShortened ? Within(request, left) : request, cancellationToken).ConfigureAwait(false);
            // The earlier failure names the cause.
            if (isShortened && reply is RequestTimeout) return failure;
        }

        return reply;
    }

    /// <summary>Retries a write until it succeeds, fails permanently, or the time is up. It takes effect once.</summary>
    /// <exception cref="AkkaKvException">The write has failed.</exception>
    public static async Task WriteAsync(IAkkaKvClient client, WriteRequest write, CancellationToken cancellationToken)
    {
        var (reply, retry) = await RetryAsync(client, write, cancellationToken).ConfigureAwait(false);
        reply = WriteRetries.Report(reply, isUncertain: retry is { WriteId.IsRetry: true });
        if (reply is RequestFailure failure) throw RequestBuilder.ExceptionOf(failure, retry);
    }

    private static async Task<(ClientReply Reply, WriteRequest Retry)> RetryAsync(
        IAkkaKvClient client, WriteRequest write, CancellationToken cancellationToken)
    {
        var time = client.Options.TimeProvider;
        var began = time.GetTimestamp();
        while (true)
        {
            (var reply, write) = await WriteSender.SendAsync(client, write, cancellationToken).ConfigureAwait(false);
            if (reply is not RequestFailure { IsTransient: true }
                || time.GetElapsedTime(began) > TimeoutMultiple * (write.Timeout ?? client.Options.Timeout))
                return (reply, write);
            await Task.Delay(PauseAfter(reply), time, cancellationToken).ConfigureAwait(false);
        }
    }

    private static TimeSpan PauseAfter(ClientReply failure)
    {
        var pause = failure is Overloaded { RetryAfter: { } wait } && wait > TimeSpan.Zero ? wait : Pause;
        return pause * (0.5 + Random.Shared.NextDouble());
    }

    private static IClientRequest Within(IClientRequest page, TimeSpan timeout) =>
        page is Scan scan ? scan with { Timeout = timeout } : (ListKeys)page with { Timeout = timeout };
}
