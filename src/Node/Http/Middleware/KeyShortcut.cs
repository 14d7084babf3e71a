using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Passes small GET, PUT and DELETE requests for <c>/kv/KEY</c> directly to their handlers, without routing or a service scope. Only these
/// handlers run on an HTTP loop (<see cref="LoopTransport"/>). All others may block, and run on the thread pool.
/// </summary>
/// <param name="services">The host's root services. The key handlers use only singletons.</param>
/// <param name="next">Routes all other requests.</param>
internal sealed class KeyShortcut(IServiceProvider services, RequestDelegate next)
{
    private const string Prefix = "/kv/";

    public Task InvokeAsync(HttpContext http)
    {
        var isShortcut = IsSmallKeyRequest(http.Request);
        // Kestrel runs HTTP/2 requests on the thread pool, and HTTP/1.0 connections rarely carry a second request.
        if (http.Features.Get<LoopHttpConnection>() is { } connection)
            connection.ResumesOnLoop = isShortcut && HttpProtocol.IsHttp11(http.Request.Protocol);
        if (!isShortcut) return EventLoop.Current is null ? next(http) : RouteOnThreadPoolAsync(http);
        http.RequestServices = services;
        return PageGate.Reject(http) ?? ClusterGate.Reject(http)
            ?? AccessGate.HandleAsync(http, KeyEndpoints.Rule, KeyEndpoints.HandleAsync);
    }

    private static bool IsSmallKeyRequest(HttpRequest request) =>
        request.Path.Value is { } path && path.Length > Prefix.Length && path.StartsWith(Prefix, StringComparison.Ordinal)
        && (HttpMethods.IsGet(request.Method) || HttpMethods.IsPut(request.Method) || HttpMethods.IsDelete(request.Method))
        && (request.ContentLength ?? 0) < Admission.LargeBytes && request.Headers.TransferEncoding.Count == 0;

    private async Task RouteOnThreadPoolAsync(HttpContext http)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        await next(http).ConfigureAwait(false);
    }
}
