using AkkaKv.Protocol;
using Microsoft.AspNetCore.Http.Features;

namespace AkkaKv.Node;

/// <summary>Identifies the caller and applies the route's <see cref="RouteRule"/> before a handler runs or a body is read.</summary>
internal static class AccessGate
{
    private static readonly Forbidden Prefixed = new("This route is mapped under a path prefix. Call MapAkkaKv without a prefix.");

    private static readonly Forbidden NotLocal = new(
        "This node serves requests without a login only from its own machine, and not through a proxy or over HTTP/1.0. "
        + $"Add a user with 'akkakv user init' and log in, or set {SecuritySettings.AllowAnonymousKey} = on to let anyone use every key.");

    /// <summary>Applies a route's rule to its endpoint. The rule covers only the declared path, so any other path is denied.</summary>
    public static void Guard(RouteEndpointBuilder endpoint, HttpRoute route)
    {
        var handler = endpoint.RequestDelegate!;
        endpoint.Metadata.Add(route);
        endpoint.RequestDelegate = endpoint.RoutePattern.RawText == route.Pattern
            ? http => HandleAsync(http, route.Rule, handler)
            : http => HttpDoor.FailAsync(http, Prefixed);
    }

    /// <summary>Runs a handler if the rule admits the caller. It does not block for key routes, which may run on an HTTP loop.</summary>
    public static Task HandleAsync(HttpContext http, RouteRule rule, RequestDelegate handler)
    {
        if (rule == RouteRule.Open) return handler(http);
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        var policy = node.Context.Access.Policy;
        if (rule == RouteRule.Keys && policy is null or { Mode: AccessMode.Off })
        {
            var mayBeAnonymous = LocalRequest.MayBeAnonymous(http, node.Context.Settings.Security);
            if (policy is not null && mayBeAnonymous) return handler(http);
            // The node cannot verify a login yet, and its ring could arrive before the handler checks the request.
            if (policy is null && !mayBeAnonymous) return HttpDoor.FailAsync(http, HttpDoor.WaitingForRing(node));
        }

        var login = HttpLogin.LogInAsync(http, node);
        return login.IsCompletedSuccessfully
            ? AdmitAsync(http, node, login.Result, rule, handler)
            : AdmitLaterAsync(http, node, login, rule, handler);
    }

    /// <summary>The method and target of a request, for the audit log.</summary>
    private static string Describe(HttpContext http, RouteRule rule)
    {
        // The query of a key request may contain a value.
        if (rule == RouteRule.Keys) return $"{http.Request.Method} {AuditText.Quote(http.Request.Path.Value ?? "")}";
        var parts = http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget.Split('?', 2);
        var query = parts is [_, var text] ? "?" + string.Join('&', text.Split('&').Select(Redacted)) : "";
        return $"{http.Request.Method} {AuditText.Quote(http.Request.Path.Value + query)}";

        // No route takes a secret in its query, but a caller may try to send one there.
        static string Redacted(string parameter) =>
            parameter.Split('=')[0] is var name && IsSecret(name) ? $"{name}=***" : parameter;

        static bool IsSecret(string name) => name.Contains("pass", StringComparison.OrdinalIgnoreCase)
            || name.Contains("token", StringComparison.OrdinalIgnoreCase) || name.Contains("secret", StringComparison.OrdinalIgnoreCase);
    }

    private static async Task AdmitLaterAsync(
        HttpContext http, NodeParts node, ValueTask<Login> login, RouteRule rule, RequestDelegate handler) =>
        await AdmitAsync(http, node, await login.ConfigureAwait(false), rule, handler).ConfigureAwait(false);

    private static Task AdmitAsync(HttpContext http, NodeParts node, Login login, RouteRule rule, RequestDelegate handler)
    {
        if (login.Failure is { } failure) return HttpDoor.FailAsync(http, failure);
        var (caller, access) = (login.Caller, node.Context.Access);
        http.Features.Set(caller);
        var denial = rule switch
        {
            RouteRule.Identity => null,
            RouteRule.Keys => MissingLogin(http, node.Context, caller),
            _ => AdminGate.RejectionOf(http, node, rule == RouteRule.Admin ? ClusterAccess.Admin : ClusterAccess.Viewer),
        };
        if (denial is not null)
        {
            access.Audit.Denied(caller, ReverseProxy.ClientOf(http), Describe(http, rule));
            return HttpDoor.FailAsync(http, denial);
        }

        if (rule is RouteRule.Identity or RouteRule.Keys) return handler(http);
        if (access.Mode == AccessMode.Permissive && caller == Caller.Anonymous) access.CountAnonymous(ReverseProxy.ClientOf(http));
        return rule == RouteRule.Admin ? AuditAsync(http, access.Audit, caller, handler) : NodeAffinity.HandleAsync(http, handler);
    }

    private static RequestFailure? MissingLogin(HttpContext http, NodeContext node, Caller caller)
    {
        if (node.Access.Mode == AccessMode.Enforced) return AccessControl.MissingLogin(caller);
        return caller.IsAnonymousForKeys && !LocalRequest.MayBeAnonymous(http, node.Settings.Security) ? NotLocal : null;
    }

    private static async Task AuditAsync(HttpContext http, AuditLog audit, Caller caller, RequestDelegate handler)
    {
        var (action, source, status) = (Describe(http, RouteRule.Admin), ReverseProxy.ClientOf(http), "aborted");
        try
        {
            await NodeAffinity.HandleAsync(http, handler).ConfigureAwait(false);
            status = $"{http.Response.StatusCode}";
        }
        finally
        {
            var route = http.GetEndpoint()?.Metadata.GetMetadata<HttpRoute>();
            if (route is { IsTransfer: true }) audit.Transfer(caller, source, $"{action} status={status}");
            else audit.AdminAction(caller, source, $"{action} status={status}");
        }
    }
}
