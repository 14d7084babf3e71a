using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>POST /kv:acquire</c> takes or renews the lease of a strong key, <c>POST /kv:release</c> ends it.</summary>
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
        var time = http.RequestServices.GetRequiredService<NodeParts>().Context.Time;
        var started = time.GetTimestamp();
        // A caller that disconnects stops the polling, and so loses its place.
        var (reply, sentAt) = await LeaseWait.RunAsync(
            (poll, _) => HttpDoor.AskAsync(http, poll, poll.Timeout), acquire, wait, time, http.RequestAborted).ConfigureAwait(false);
        if (reply is not Acquired acquired)
        {
            await HttpDoor.FailAsync(http, (RequestFailure)reply).ConfigureAwait(false);
            return;
        }

        HttpDoor.Describe(http, acquired.Context, acquired.ETag, acquired.Version, acquired.Replicas);
        await HttpDoor.JsonAsync(http, StatusCodes.Status200OK, KvJson.Object(json =>
        {
            KvJson.Bytes(json, "key", acquire.Key.Span);
            json.WriteString("holder", acquire.Holder.ToString("N"));
            json.WriteNumber("token", acquired.FencingToken);
            json.WriteNumber("ttl", acquire.Duration.TotalSeconds);
            if (wait > TimeSpan.Zero) json.WriteNumber("waited", Math.Floor(time.GetElapsedTime(started, sentAt).TotalMilliseconds) / 1000);
        })).ConfigureAwait(false);
    }

    private static async Task ReleaseAsync(HttpContext http)
    {
        var release = new KvRequest(http.Request, ReleasePath).ReadRelease();
        if (await HttpDoor.AskAsync(http, release, release.Timeout).ConfigureAwait(false) is RequestFailure failure) await HttpDoor.FailAsync(http, failure).ConfigureAwait(false);
        else http.Response.StatusCode = StatusCodes.Status204NoContent;
    }
}
