using System.Globalization;
using AkkaKv.Protocol;
using static AkkaKv.Node.KeyDocumentation;

namespace AkkaKv.Node;

/// <summary><c>POST /kv:add?key=KEY&amp;by=1</c>: adds to the counter in a strong key and returns the new value.</summary>
internal static class CounterEndpoint
{
    private const string Path = "/kv:add";

    public static HttpRoute Route => new($"POST {Path}", RouteRule.Keys, (http, _) => HandleAsync(http), () => new(
        "add", "Add to a counter in a strong key",
        [Key.AsRequired(), new("by", "The amount to add. The default is 1.", ApiType.Integer), Ttl, Deadline, .. Conditions],
        [ApiResult.Ok<CounterResponse>("The new value.") with { Headers = VersionHeaders }, .. WriteErrors])
    {
        Details = "The key must be strong. A missing key counts as 0. The TTL applies only if this request creates the counter. The "
            + "value is a 64-bit integer, stored as text.",
    });

    private static async Task HandleAsync(HttpContext http)
    {
        var add = new KvRequest(http.Request, Path).ReadAdd();
        var reply = await HttpDoor.AskAsync(http, add, add.Timeout).ConfigureAwait(false);
        if (reply is not Added added)
        {
            await HttpDoor.FailAsync(http, (RequestFailure)reply).ConfigureAwait(false);
            return;
        }

        HttpDoor.Describe(http, added.Context, added.ETag, added.Version, added.Replicas);
        await HttpDoor.JsonAsync(http, StatusCodes.Status200OK, RowJson.Object(json =>
        {
            ApiJson.WriteBytes(json, "key", add.Key.Span);
            // A string, as in GET responses. Many JSON parsers would round a 64-bit number.
            json.WriteString("value", added.Number.ToString(CultureInfo.InvariantCulture));
            json.WriteString("version", added.Version);
        })).ConfigureAwait(false);
    }
}
