using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Retries a request through brief outages, which would otherwise abort a long-running job.</summary>
internal static class RetryingRequest
{
    /// <summary>Retries stop after this multiple of the request timeout.</summary>
    private const int TimeoutMultiple = 6;

    /// <summary>Retries a read until it succeeds, fails permanently, or the time is up.</summary>
    public static async Task<ClientReply> ReadAsync(IAkkaKvClient client, IClientRequest request, CancellationToken cancellationToken) =>
        (await RetryAsync(client, request, cancellationToken).ConfigureAwait(false)).Reply;

    /// <summary>Retries a write in the same way. It takes effect once.</summary>
    /// <exception cref="AkkaKvException">The write has failed.</exception>
    public static async Task WriteAsync(IAkkaKvClient client, WriteRequest write, CancellationToken cancellationToken)
    {
        var (reply, retry) = await RetryAsync(client, write, cancellationToken).ConfigureAwait(false);
        reply = WriteRetries.Report(reply, isUncertain: retry is WriteRequest { WriteId.IsRetry: true });
        if (reply is RequestFailure failure) throw RequestBuilder.ExceptionOf(failure, (WriteRequest)retry);
    }

    private static async Task<(ClientReply Reply, IClientRequest Retry)> RetryAsync(
        IAkkaKvClient client, IClientRequest request, CancellationToken cancellationToken)
    {
        var time = client.Options.TimeProvider;
        var began = time.GetTimestamp();
        while (true)
        {
            ClientReply reply;
            if (request is WriteRequest write)
                (reply, request) = await WriteSender.SendAsync(client, write, cancellationToken).ConfigureAwait(false);
            else reply = await client.SendAsync(request, cancellationToken).ConfigureAwait(false);
            if (reply is not RequestFailure { IsTransient: true }
                || time.GetElapsedTime(began) > TimeoutMultiple * (request.Timeout ?? client.Options.Timeout))
                return (reply, request);
            var pause = reply is Overloaded { RetryAfter: { } wait } && wait > TimeSpan.Zero ? wait : TimeSpan.FromMilliseconds(100);
            await Task.Delay(pause * (0.5 + Random.Shared.NextDouble()), time, cancellationToken).ConfigureAwait(false);
        }
    }
}
