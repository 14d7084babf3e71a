using System.Globalization;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The routes of <see cref="ClientDiagnostics"/>. They show only the keys that the caller may read.</summary>
internal static class ClientEndpoints
{
    private const string DisconnectPath = "/cluster/clients:disconnect";
    private const string SlowLogPath = "/cluster/slowlog";
    private const string SizesPath = "/cluster/sizes";
    private const int DefaultEntries = 100;

    public static HttpRoute[] Routes =>
    [
        new("GET /cluster/clients", RouteRule.Viewer, ListAsync,
            () => ApiOperation.Returning<ClientsResponse>("clients", "List the busiest users, connections and keys")),
        new($"POST {DisconnectPath}", RouteRule.Admin, DisconnectAsync, () => new(
            "disconnect", "Close a client's connection", [Id], ApiResult.Ok<DisconnectResponse>("The connection is being closed."),
            Invalid, ApiResult.Error(404, "There is no such connection."), ApiResult.Error(503, "Its node did not respond."))),
        new($"GET {SlowLogPath}", RouteRule.Viewer, ReadSlowLogAsync, () => new(
            "slowLog", "List the latest slow requests of all members", [Limit, User], ApiResult.Ok<SlowLogResponse>("The log."), Invalid)),
        new($"GET {SizesPath}", RouteRule.Viewer, EstimateSizesAsync, () => new(
            "sizes", "Estimate the keys and bytes under a prefix", [Prefix, Delimiters],
            ApiResult.Ok<PrefixSizesResponse>("The estimates."), Invalid)),
    ];

    private static ApiResult Invalid => ApiResult.Error(400, "A parameter is invalid.");

    private static ApiParameter Id => ApiParameter.Required("id", "The connection's ID, such as n1/17.");

    private static ApiParameter Limit =>
        new("limit", $"The number of entries, up to {SlowLog.Capacity}. Defaults to {DefaultEntries}.", ApiType.Integer);

    private static ApiParameter User => new("user", "Lists only the requests of this user.");

    private static ApiParameter Prefix => new("prefix", "A prefix that the caller may read. Defaults to all keys.");

    private static ApiParameter Delimiters => new("delimiters", "The ASCII characters that end a child prefix. Defaults to / and :.");

    private static async Task ListAsync(HttpContext http, NodeParts node)
    {
        var clients = await node.Diagnostics.Clients.ListAsync(node.RequireRing()).ConfigureAwait(false);
        clients.HotKeys = [.. clients.HotKeys.Where(hot => MayRead(http, node, hot.Key, hot.Key64))];
        await DiagnosticResponse.SendAsync(http, clients).ConfigureAwait(false);
    }

    private static async Task DisconnectAsync(HttpContext http, NodeParts node)
    {
        var id = QueryParameters.Of(http, DisconnectPath, Id).TextOf(Id.Name) ?? "";
        if (id.Split('/') is not [var name, var digits] || !long.TryParse(digits, CultureInfo.InvariantCulture, out var number))
            throw new BadHttpInput("A connection's ID is a node's name, a slash and a number, such as n1/17. 'akkakv top' shows the IDs.");
        var member = node.RequireRing().Members.FirstOrDefault(member => member.Name == name)
            ?? throw new BadHttpInput($"'{name}' is not a member. Run 'akkakv status' to list the members.");
        var response = await node.Diagnostics.Clients.DisconnectAsync(member, number).ConfigureAwait(false) switch
        {
            { WasOpen: true } => DiagnosticResponse.SendAsync(http, new DisconnectResponse { Id = $"{name}/{number}" }),
            { WasOpen: false } => HttpDoor.JsonAsync(http, StatusCodes.Status404NotFound, ApiJson.Error(
                "NotFound", $"{name} has no HTTP, lane or Redis connection {number}. 'akkakv top' shows the current ones.")),
            null => HttpDoor.JsonAsync(http, StatusCodes.Status503ServiceUnavailable, ApiJson.Error(
                "Timeout", $"{name} did not respond, so the connection may be open. Run 'akkakv status'.")),
        };
        await response.ConfigureAwait(false);
    }

    private static async Task ReadSlowLogAsync(HttpContext http, NodeParts node)
    {
        var target = QueryParameters.Of(http, SlowLogPath, Limit, User);
        var limit = (int)(QueryParameters.NumberIn(target, Limit.Name, SlowLog.Capacity) ?? DefaultEntries);
        var question = new SlowLogQuestion(limit, target.TextOf(User.Name));
        var log = await node.Diagnostics.SlowLog.ReadAsync(node.RequireRing(), question).ConfigureAwait(false);
        log.Requests = [.. log.Requests.Select(Redacted)];
        await DiagnosticResponse.SendAsync(http, log).ConfigureAwait(false);

        SlowRequestInfo Redacted(SlowRequestInfo request) =>
            MayRead(http, node, request.Key, request.Key64) ? request : request with { Key = null, Key64 = null };
    }

    private static async Task EstimateSizesAsync(HttpContext http, NodeParts node)
    {
        var ring = node.RequireActiveRing();
        var target = QueryParameters.Of(http, SizesPath, Prefix, Delimiters);
        var prefix = target.BytesOf(Prefix.Name) ?? [];
        var delimiters = target.BytesOf(Delimiters.Name) ?? "/:"u8.ToArray();
        if (prefix.Length > KeyLimits.MaximumBytes) throw new BadHttpInput(new KeyTooLarge(prefix.Length, KeyLimits.MaximumBytes));
        if (delimiters.Length > 32 || !Ascii.IsValid(delimiters)) throw new BadHttpInput("'delimiters' must be up to 32 ASCII characters.");
        // The response reveals as much as a listing does.
        var denial = node.Context.Access.Check(HttpLogin.CallerOf(http), new ListKeys { Prefix = prefix }, ReverseProxy.ClientOf(http));
        if (denial is not null) throw new BadHttpInput(denial);
        var sizes = await node.Diagnostics.PrefixSizes.EstimateAsync(ring, prefix, delimiters).ConfigureAwait(false);
        await DiagnosticResponse.SendAsync(http, sizes).ConfigureAwait(false);
    }

    private static bool MayRead(HttpContext http, NodeParts node, string? key, string? key64) =>
        node.Context.Access.MayRead(HttpLogin.CallerOf(http), ApiJson.BytesOf(key, key64));
}
