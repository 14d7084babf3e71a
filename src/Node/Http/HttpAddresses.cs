using System.Net;
using System.Net.Sockets;

namespace AkkaKv.Node;

/// <summary>Resolves <c>akkakv.http.host</c> to the addresses on which the HTTP server listens.</summary>
internal static class HttpAddresses
{
    /// <summary>Selects all local addresses. <c>0.0.0.0</c> selects only those of IPv4.</summary>
    public const string Any = "*";

    /// <summary>The addresses to listen on; an empty list for <see cref="Any"/>.</summary>
    /// <param name="settings">The node's settings.</param>
    /// <param name="resolve">Resolves a host name.</param>
    /// <param name="isOwn">Tells whether an address belongs to this machine (<see cref="IsOwn"/>).</param>
    /// <exception cref="NodeStartException">The host does not resolve to a local address.</exception>
    public static Task<IReadOnlyList<IPAddress>> OfAsync(
        NodeSettings settings, Func<string, Task<IPAddress[]>> resolve, Func<IPAddress, bool> isOwn) =>
        OfAsync(settings.Name, "akkakv.http.host", settings.HttpHost, settings.HttpPort, resolve, isOwn);

    /// <summary>The addresses for another listener, whose host is configured by the setting <paramref name="key"/>.</summary>
    public static async Task<IReadOnlyList<IPAddress>> OfAsync(
        string node, string key, string host, int port, Func<string, Task<IPAddress[]>> resolve, Func<IPAddress, bool> isOwn)
    {
        if (host == Any) return [];
        if (IPAddress.TryParse(host, out var address)) return [address];
        var (found, reason) = (Array.Empty<IPAddress>(), "none of its addresses belongs to this machine");
        try
        {
            found = [.. (await resolve(host).ConfigureAwait(false)).Distinct().Where(isOwn)];
        }
        catch (SocketException e)
        {
            reason = e.Message;
        }

        if (found.Length == 0)
        {
            throw new NodeStartException(
                $"The node '{node}' cannot start: {key} is '{host}', which is not a local host name ({reason}). "
                + "Use a local address, or 0.0.0.0 to listen on all interfaces.");
        }

        // With port 0, the operating system picks a different port for each address. A node has one port, so use only one address.
        return port == 0 ? found[..1] : found;
    }

    /// <summary>The URL to advertise for an HTTP server. A wildcard address is replaced with the node's public host.</summary>
    public static Uri PublicOf(Uri listening, string publicHost) =>
        IPAddress.TryParse(listening.DnsSafeHost, out var address)
        && (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any))
            ? new UriBuilder(listening) { Host = publicHost }.Uri
            : listening;

    /// <summary>
    /// True if this machine can bind the address. A name such as localhost can resolve to an IPv6 address even if IPv6 is disabled.
    /// </summary>
    public static bool IsOwn(IPAddress address)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(address, 0));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
