using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>A request of a long job. It waits out a short trouble of the cluster, which would else end hours of work.</summary>
internal static class RetryingRequest
{
    /// <summary>So many timeouts may pass before a request has failed for good.</summary>
    private const int Patience = 6;

    /// <summary>Retries a read until it succeeds, fails permanently, or the time is up.</summary>
    public static async Task<ClientReply> AskAsync(IAkkaKvClient client, IClientRequest request, CancellationToken cancellationToken) =>
        (await RetryAsync(client, request, cancellationToken).ConfigureAwait(false)).Reply;

    /// <summary>Retries a write in the same way. It takes effect once.</summary>
    /// <exception cref="AkkaKvException">The write has failed.</exception>
    public static async Task WriteAsync(IAkkaKvClient client, WriteRequest write, CancellationToken cancellationToken)
    {
        var (reply, retry) = await RetryAsync(client, write, cancellationToken).ConfigureAwait(false);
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
            if (reply is not RequestFailure { IsTransient: true } || time.GetElapsedTime(began) > Patience * (request.Timeout ?? client.Options.Timeout))
                return (reply, request);
            var pause = reply is Overloaded { RetryAfter: { } wait } && wait > TimeSpan.Zero ? wait : TimeSpan.FromMilliseconds(100);
            await Task.Delay(pause * (0.5 + Random.Shared.NextDouble()), time, cancellationToken).ConfigureAwait(false);
        }
    }
}
