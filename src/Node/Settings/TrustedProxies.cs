using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Primitives;

namespace AkkaKv.Node;

/// <summary>The reverse proxies whose <c>X-Forwarded-For</c> header is believed (<c>akkakv.http.trusted-proxies</c>).</summary>
internal sealed class TrustedProxies(ImmutableArray<IPNetwork> networks)
{
    public bool IsEmpty => networks.IsEmpty;

    public static TrustedProxies Read(SettingsReader read) => new([.. read
        .Items("akkakv.http.trusted-proxies", NetworkOf, "an IP address or a network such as 10.0.0.0/8")
        .Select(network => IPNetwork.Parse(network))]);

    /// <summary>Returns the client's address: the last one on the request's path that is not a trusted proxy.</summary>
    /// <remarks>
    /// Each proxy appends the address of its own peer, so entries are believed only from the right, and only while they were written by a
    /// trusted proxy. If such an entry is not an address, the proxy that wrote it counts as the client.
    /// </remarks>
    /// <param name="peer">The address of the connection.</param>
    /// <param name="forwardedFor">The lines of the header.</param>
    public IPAddress ClientOf(IPAddress peer, StringValues forwardedFor)
    {
        var client = peer;
        for (var rest = forwardedFor.ToString().AsSpan(); !rest.IsEmpty && Contains(client);)
        {
            var comma = rest.LastIndexOf(',');
            // Some load balancers append the client's port.
            if (!IPEndPoint.TryParse(rest[(comma + 1)..].Trim(), out var hop)) break;
            client = hop.Address;
            rest = rest[..Math.Max(comma, 0)];
        }

        return client;
    }

    private bool Contains(IPAddress address)
    {
        var plain = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        foreach (var network in networks)
        {
            if (network.Contains(plain)) return true;
        }

        return false;
    }

    /// <summary>Returns an address or a network in CIDR notation, or null if it is invalid.</summary>
    private static string? NetworkOf(string text)
    {
        var parts = text.Split('/', 2);
        if (!IPAddress.TryParse(parts[0], out var address)) return null;
        var isVersion4 = address.AddressFamily == AddressFamily.InterNetwork;
        // The parser would read 10.1 as 10.0.0.1, and 010.0.0.1 as 8.0.0.1.
        if (isVersion4 && address.ToString() != parts[0]) return null;
        if (parts.Length == 1 && address.IsIPv4MappedToIPv6) return $"{address.MapToIPv4()}/32";
        var network = $"{address}/{(parts.Length == 2 ? parts[1] : isVersion4 ? "32" : "128")}";
        return IPNetwork.TryParse(network, out _) ? network : null;
    }
}
