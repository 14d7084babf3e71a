using System.Net;

namespace AkkaKv.Node;

/// <summary>Recognizes the requests that a process on the node's machine has sent directly, which may need no login.</summary>
internal static class LocalRequest
{
    /// <summary>
    /// False for a request from another machine, or with any trace of a proxy. A proxy that leaves none passes, so an exposed node does not
    /// rely on this (<see cref="SecuritySettings.IsExposed"/>).
    /// </summary>
    public static bool IsLocal(HttpContext http) =>
        (http.Connection.RemoteIpAddress is not { } peer || IPAddress.IsLoopback(peer))
        && HostText.IsLocalHttpHost(http.Request.Host.Host)
        && !ReverseProxy.IsProbablyForwarded(http.Request)
        && !ReverseProxy.IsForwarded(http.Request);

    /// <summary>True if a request may use the keys without a login while the cluster does not enforce access control.</summary>
    /// <remarks>The settings alone cannot decide this, because they do not show a proxy, or the listener of an embedding host.</remarks>
    public static bool MayBeAnonymous(HttpContext http, SecuritySettings security) =>
        security.AllowsAnonymous || (!security.IsExposed && IsLocal(http));
}
