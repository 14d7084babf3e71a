using System.Runtime.CompilerServices;
using AkkaKv.Protocol;
using static AkkaKv.Node.KeyDocumentation;

namespace AkkaKv.Node;

/// <summary><c>POST /kv:acquire</c> acquires or renews a lease on a strong key, and <c>POST /kv:release</c> releases it.</summary>
internal static class LeaseEndpoints
{
    private const string AcquirePath = "/kv:acquire";
    private const string ReleasePath = "/kv:release";

    public static HttpRoute[] Routes =>
    [
        new($"POST {AcquirePath}", RouteRule.Keys, (http, node) => AcquireAsync(http, node.Watches, node.Context.Time), () => new(
            "acquire", "Acquire or renew a lease on a strong key",
            [
                Key.AsRequired(), Ttl.AsRequired(), Holder, Deadline,
                new("token", "The fencing token of the lease to renew. Requires holder.", ApiType.Integer),
                new("name", "A display name for the holder."),
                new("wait", "How many seconds to wait in the queue. Keep it below any proxy's timeout.", ApiType.Number),
                IdempotencyKeyHeader,
            ],
            ApiResult.Ok<LeaseResponse>("The lease."), Invalid, ApiResult.Error(412, "The lease to renew is lost."),
            ApiResult.Error(423, "Another holder has the lease."), Unavailable)
        {
            Details = "The lease lasts waited + ttl seconds from when the request was sent. A holder ID is generated if it is omitted. "
                + "To poll instead of waiting, resend the same holder at intervals under 3 s, or it loses its place in the queue. "
                + "Pollers without a holder share one place; while several compete, each attempt waits up to 250 ms for a release, so "
                + "that the previous holder cannot take the lock back first. Listings show a lock with the content type "
                + "text/vnd.akkakv.lease.",
        }),
        new($"POST {ReleasePath}", RouteRule.Keys, (http, _) => ReleaseAsync(http), () => new(
            "release", "Release a lease", [Key.AsRequired(), Holder.AsRequired(), Deadline, IdempotencyKeyHeader],
            new(204, "The lease is released."), Invalid, ApiResult.Error(412, "Another holder has the lease."), Unavailable)),
    ];

    private static async Task AcquireAsync(HttpContext http, WatchHandle watches, TimeProvider time)
    {
        var request = new KvRequest(http.Request, AcquirePath);
        var (acquire, wait) = (request.ReadAcquire(), request.ReadWait());
        var started = time.GetTimestamp();
        // If the caller disconnects, polling stops and the caller loses its place in the queue.
        var (reply, sentAt) = await LeaseWait.RunAsync(
            (poll, _) => HttpDoor.AskAsync(http, poll, poll.Timeout), (watch, stop) => WatchAsync(watches, watch, stop), acquire, wait,
            time, http.RequestAborted).ConfigureAwait(false);
        if (reply is not Acquired acquired)
        {
            await HttpDoor.FailAsync(http, (RequestFailure)reply).ConfigureAwait(false);
            return;
        }

        HttpDoor.Describe(http, acquired.Context, acquired.ETag, acquired.Version, acquired.Replicas);
        await HttpDoor.JsonAsync(http, StatusCodes.Status200OK, RowJson.Object(json =>
        {
            ApiJson.WriteBytes(json, "key", acquire.Key.Span);
            json.WriteString("holder", acquire.Holder.ToString("N"));
            json.WriteNumber("token", acquired.FencingToken);
            json.WriteNumber("ttl", acquire.Duration.TotalSeconds);
            if (wait > TimeSpan.Zero)
                json.WriteNumber("waited", Math.Floor(time.GetElapsedTime(started, sentAt).TotalMilliseconds) / 1000);
        })).ConfigureAwait(false);
    }

    /// <summary>The caller needs no right to read the key, because it never sees the events. A failure ends the watch.</summary>
    private static async IAsyncEnumerable<WatchBatch> WatchAsync(
        WatchHandle watches, WatchKeys request, [EnumeratorCancellation] CancellationToken stop)
    {
        using var subscription = watches.Open(request);
        while (await subscription.ReadAsync(stop).ConfigureAwait(false) is WatchBatch batch) yield return batch;
    }

    private static async Task ReleaseAsync(HttpContext http)
    {
        var release = new KvRequest(http.Request, ReleasePath).ReadRelease();
        var reply = await HttpDoor.AskAsync(http, release, release.Timeout).ConfigureAwait(false);
        if (reply is RequestFailure failure) await HttpDoor.FailAsync(http, failure).ConfigureAwait(false);
        else http.Response.StatusCode = StatusCodes.Status204NoContent;
    }
}
