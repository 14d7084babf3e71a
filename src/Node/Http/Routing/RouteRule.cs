namespace AkkaKv.Node;

/// <summary>Who may call a route.</summary>
internal enum RouteRule
{
    /// <summary>Anyone. Credentials are not checked.</summary>
    Open,

    /// <summary>Anyone, but credentials are checked if the request has them.</summary>
    Identity,

    /// <summary>Callers that may have rights to keys. The handler checks each message (<see cref="AccessControl.Check"/>).</summary>
    Keys,

    /// <summary>Callers with at least <see cref="ClusterAccess.Viewer"/>.</summary>
    Viewer,

    /// <summary>Callers with <see cref="ClusterAccess.Admin"/>.</summary>
    Admin,
}

/// <summary>The rule of every route. A route without a rule is denied to everyone.</summary>
internal static class RouteRules
{
    /// <param name="isRead">True for GET and HEAD.</param>
    /// <param name="pattern">The route's pattern, as it was mapped.</param>
    public static RouteRule? Of(bool isRead, string pattern) => (isRead, pattern) switch
    {
        (_, "/kv" or "/kv/{**key}") => RouteRule.Keys,
        (false, "/kv:get" or "/kv:put" or "/kv:batch" or "/kv:add" or "/kv:acquire" or "/kv:release") => RouteRule.Keys,
        (true, "/kv:watch") => RouteRule.Keys,
        (true, "/" or "/console" or "/console/{file}" or "/openapi.json" or "/metrics" or "/health/live" or "/health/ready")
            => RouteRule.Open,
        // Clients read the addresses before they send a password to anything.
        (true, "/lanes") => RouteRule.Open,
        (true, "/whoami") => RouteRule.Identity,
        // A backup contains all keys and the password hashes, so even reading it needs an administrator.
        _ when IsUnder(pattern, "/cluster/backup") || IsUnder(pattern, "/cluster/restore") => RouteRule.Admin,
        (false, _) when IsUnder(pattern, "/cluster/") => RouteRule.Admin,
        (true, "/cluster/status" or "/cluster/ring" or "/cluster/events" or "/cluster/config" or "/cluster/explain") => RouteRule.Viewer,
        (true, "/cluster/hints" or "/cluster/disks" or "/cluster/exchanges" or "/cluster/repair" or "/cluster/compact") => RouteRule.Viewer,
        (true, "/cluster/plan" or "/cluster/rules" or "/cluster/moves" or "/cluster/akka" or "/cluster/akka/events") => RouteRule.Viewer,
        (true, "/cluster/users" or "/cluster/access") => RouteRule.Viewer,
        _ => null,
    };

    public static bool IsRead(string method) => HttpMethods.IsGet(method) || HttpMethods.IsHead(method);

    /// <summary>True for routes that one backup or restore calls thousands of times, which would crowd out other audit events.</summary>
    public static bool IsTransfer(string? path) =>
        path is "/cluster/backup:export" or "/cluster/restore:compare" or "/cluster/restore:chunk" or "/cluster/restore:checkpoint";

    private static bool IsUnder(string pattern, string prefix) => pattern.StartsWith(prefix, StringComparison.Ordinal);
}
