using System.Buffers;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;

namespace AkkaKv.Node;

/// <summary>
/// Parses and normalizes host names and IP addresses. IPv6 addresses are kept in brackets, as in URLs and Akka addresses.
/// </summary>
internal static partial class HostText
{
    private static readonly SearchValues<char> NotInNames = SearchValues.Create("/:@[]%?# \t\\");

    /// <summary>Returns the host as written in a URL; null if the text is neither a host name nor an IP address.</summary>
    public static string? Of(string text)
    {
        if (WithPort().IsMatch(text)) return null;
        // IPAddress would also accept a bare number: 8301 parses as 0.0.32.109.
        if (text.AsSpan().ContainsAny('.', ':') && IPAddress.TryParse(text, out var address))
            return address.AddressFamily == AddressFamily.InterNetworkV6 ? $"[{address}]" : text;
        return text.Length > 0 && !text.All(char.IsAsciiDigit) && !text.AsSpan().ContainsAny(NotInNames) ? text : null;
    }

    /// <summary>
    /// Returns host:port as written in a URL; null if the text is invalid. An IPv6 address must be in brackets, because its last group
    /// could be mistaken for a port.
    /// </summary>
    public static string? WithPortOf(string text)
    {
        var match = WithPort().Match(AkkaAddress().Replace(text, ""));
        return match.Success && Of(match.Groups[1].Value) is { } host && !HasZone(host)
            && ushort.TryParse(match.Groups[2].ValueSpan, NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0
                ? string.Create(CultureInfo.InvariantCulture, $"{host}:{port}")
                : null;
    }

    /// <summary>
    /// True for an IPv6 address with a zone, such as fe80::1%eth0. A zone names a local interface, so peers cannot use it.
    /// </summary>
    public static bool HasZone(string host) => host.Contains('%', StringComparison.Ordinal);

    /// <summary>True for a wildcard address.</summary>
    public static bool IsAny(string host) => host == "*"
        || (IPAddress.TryParse(host, out var address) && (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any)));

    /// <summary>The host to bind. For <c>*</c>, that is the IPv6 wildcard, which includes IPv4, unless the machine has no IPv6.</summary>
    public static string ToBind(string host)
    {
        if (host != "*") return host;
        return Socket.OSSupportsIPv6 ? "[::]" : "0.0.0.0";
    }

    /// <summary>True if only this machine can reach the host.</summary>
    public static bool IsLoopback(string host) =>
        host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address));

    /// <summary>True if an HTTP client can use this host only on its own machine. Browsers resolve *.localhost to loopback.</summary>
    public static bool IsLocalHttpHost(string host)
    {
        var name = host.TrimEnd('.');
        return IsLoopback(name) || name.EndsWith(".localhost", StringComparison.OrdinalIgnoreCase);
    }

    [GeneratedRegex(@"^(\[[^\]]*\]|[^:\[\]]+):([0-9]+)$")]
    private static partial Regex WithPort();

    /// <summary>The part of an Akka address that precedes the host.</summary>
    [GeneratedRegex(@"^akka(\.ssl)?\.tcp://akkakv@")]
    private static partial Regex AkkaAddress();
}
