using System.Security.Cryptography.X509Certificates;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Replaces the CAs of client certificates when their file changes.</summary>
internal sealed class ClientAuthorityFile(ClientAuthorities clients, PeerTls? nodes) : IListenerCertificate
{
    public const string Name = "client-ca";

    public string Listener => Name;

    public IReadOnlyList<X509Certificate2> Chain => [.. clients.Current];

    public string? RestartReason => null;

    public string? TryReplace(X509Certificate2? certificate, X509Certificate2Collection authorities, DateTimeOffset now)
    {
        if (ClientAuthorities.Overlap(authorities, nodes) is { } overlap) return overlap;
        clients.Current = authorities;
        return null;
    }
}
