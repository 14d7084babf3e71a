using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>POST /kv:acquire</c> acquires or renews a lease on a strong key, and <c>POST /kv:release</c> releases it.</summary>
internal static class LeaseEndpoints
{
    private const string AcquirePath = "/kv:acquire";
    private const string ReleasePath = "/kv:release";

    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapPost(AcquirePath, http => HttpDoor.GuardAsync(http, () => AcquireAsync(http)));
        routes.MapPost(ReleasePath, http => HttpDoor.GuardAsync(http, () => ReleaseAsync(http)));
    }

    private static async Task AcquireAsync(HttpContext http)
    {
        var request = new KvRequest(http.Request, AcquirePath);
        var (acquire, wait) = (request.ReadAcquire(), request.ReadWait());
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        var time = node.Context.Time;
        var started = time.GetTimestamp();
        // If the caller disconnects, polling stops and the caller loses its place in the queue.
        var (reply, sentAt) = await LeaseWait.RunAsync(
            (poll, _) => HttpDoor.AskAsync(http, poll, poll.Timeout), (watch, stop) => WatchAsync(node, watch, stop), acquire, wait, time,
            http.RequestAborted).ConfigureAwait(false);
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
        NodeParts node, WatchKeys request, [EnumeratorCancellation] CancellationToken stop)
    {
        using var subscription = node.Watches.Open(request);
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
