using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Acquires a lease for this process, and releases it if the caller will never learn that it was granted.</summary>
internal static class LeaseRequest
{
    /// <summary>The holder's display name, shown when the key is read.</summary>
    private static readonly string Name = FormattableString.Invariant($"{Environment.MachineName}/{Environment.ProcessId}");

    /// <summary>Returns the lease, or the rejection if another caller still holds it after the wait.</summary>
    public static Task<(AkkaKvLease? Lease, LeaseHeld? Rejection)> AcquireAsync(
        IAkkaKvClient client, string key, TimeSpan duration, TimeSpan wait, CancellationToken cancellationToken) =>
        AcquireAsync(client, key, Name, LeaseTiming.Of(duration), wait, cancellationToken);

    /// <summary>Like the other overload, with the holder's display name and the timing of its renewals.</summary>
    public static async Task<(AkkaKvLease? Lease, LeaseHeld? Rejection)> AcquireAsync(
        IAkkaKvClient client, string key, string name, LeaseTiming timing, TimeSpan wait, CancellationToken cancellationToken)
    {
        var time = client.Options.TimeProvider;
        var request = new Acquire(KeyText.ToBytes(key), Guid.NewGuid(), timing.Duration) { Name = name };
        try
        {
            while (true)
            {
                var (reply, sentAt) = await LeaseWait
                    .RunAsync(client.SendAsync, client.WatchAsync, request, wait, time, cancellationToken).ConfigureAwait(false);
                switch (reply)
                {
                    case Acquired acquired when time.GetElapsedTime(sentAt) < timing.LongestResponse:
                        return (new AkkaKvLease(client, key, request with { FencingToken = acquired.FencingToken }, timing, sentAt), null);
                    case Acquired:
                        // The response took so long that the lease may have expired. The same request renews it.
                        continue;
                    case LeaseHeld held:
                        return (null, held);
                    default:
                        throw RequestBuilder.ExceptionOf((RequestFailure)reply, request);
                }
            }
        }
        catch (Exception error) when (error is OperationCanceledException or AkkaKvTimeoutException)
        {
            // Leave the queue, or release a lease that may have been granted. If this fails, both expire.
            _ = client.SendAsync(new Release(request.Key, request.Holder), CancellationToken.None);
            throw;
        }
    }
}
