using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;

namespace AkkaKv.Cli;

/// <summary>What a certificate says about its holder.</summary>
/// <param name="Role">Whether the holder is a node or a client.</param>
/// <param name="Name">The common name, which for a client is its user.</param>
/// <param name="Hosts">A node's host names and IP addresses, in canonical form.</param>
internal sealed partial record CertificateSubject(CertificateRole Role, string Name, IReadOnlyList<string> Hosts)
{
    /// <summary>The limit of RFC 5280 for a common name.</summary>
    private const int NameLength = 64;

    private static readonly string[] Loopback = ["localhost", "127.0.0.1", "::1"];

    /// <summary>A node with its first host as the name. Loopback is included for the CLI on the node's machine.</summary>
    /// <exception cref="CliException">A host is invalid.</exception>
    public static CertificateSubject OfNode(string host, IEnumerable<string> otherHosts)
    {
        var first = Canonical(host, allowsWildcard: false);
        string[] hosts = [first, .. otherHosts.Select(other => Canonical(other, allowsWildcard: true)), .. Loopback];
        return new(CertificateRole.Node, first[..Math.Min(first.Length, NameLength)], [.. hosts.Distinct()]);
    }

    /// <exception cref="CliException">No user can have this name.</exception>
    public static CertificateSubject OfClient(string user) => UserName().IsMatch(user)
        ? new(CertificateRole.Client, user, [])
        : throw CliException.Usage(
            $"'{user}' is not a user name.", "Use 1 to 64 ASCII letters, digits, periods, underscores, hyphens or @ signs.");

    public static CertificateSubject Of(CertificateRole role, X509Certificate2 certificate) => new(
        role, certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false),
        [
            .. certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().SelectMany(names =>
                names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(address => address.ToString()))),
        ]);

    /// <summary>The file for a new certificate.</summary>
    public string File => Role.FileOf(Hosts.Count > 0 ? Hosts[0] : Name);

    public bool IsSameAs(CertificateSubject other) => Name == other.Name && Hosts.ToHashSet().SetEquals(other.Hosts);

    /// <summary>The parser of the platform also accepts bare numbers, ports and zones, none of which belong in a certificate.</summary>
    public static IPAddress? AddressOf(string host) =>
        IPAddress.TryParse(host, out var address) && !host.AsSpan().ContainsAny('[', '%')
        && (host.Contains(':', StringComparison.Ordinal) || address.ToString() == host)
            ? address
            : null;

    private static string Canonical(string host, bool allowsWildcard) =>
        AddressOf(host) is { } address ? address.ToString()
        : host.Length <= 253 && HostName().IsMatch(allowsWildcard && host.StartsWith("*.", StringComparison.Ordinal) ? host[2..] : host)
            ? host.ToLowerInvariant()
            : throw CliException.Usage(
                $"'{host}' is not a host name or an IP address.", "Give one host without a scheme or a port, such as kv1.example.net.");

    [GeneratedRegex(@"\A[A-Za-z0-9._@-]{1,64}\z")]
    private static partial Regex UserName();

    /// <summary>ASCII labels that do not begin or end with a hyphen. The last one is not a number.</summary>
    [GeneratedRegex(@"\A((?!-)[A-Za-z0-9_-]{1,63}(?<!-)\.)*(?![0-9]+\z)(?!-)[A-Za-z0-9_-]{1,63}(?<!-)\z")]
    private static partial Regex HostName();
}
