using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The TLS handshake of one incoming lane connection, which tells nodes from clients by their certificates.</summary>
/// <param name="nodes">The trust between nodes.</param>
/// <param name="clients">The CAs of client certificates; null for none.</param>
/// <param name="admitsLogins">True to accept a client certificate, or none. An untrusted certificate is always rejected.</param>
internal sealed class LaneHandshake(PeerTls nodes, ClientAuthorities? clients, bool admitsLogins)
{
    /// <summary>True if the peer has presented a certificate that may act as a node.</summary>
    public bool IsNode { get; private set; }

    public ClientCertificate? Client { get; private set; }

    public SslServerAuthenticationOptions CreateOptions()
    {
        var options = nodes.ToAccept();
        // Every connection must present its certificates, because its role depends on them.
        options.AllowTlsResume = false;
        options.RemoteCertificateValidationCallback = (_, peer, sent, _) => Admit(peer as X509Certificate2, sent);
        return options;
    }

    private bool Admit(X509Certificate2? peer, X509Chain? sent)
    {
        IsNode = nodes.Accepts(peer, sent, out _);
        if (IsNode || !admitsLogins) return IsNode;
        Client = clients?.Identify(peer, sent);
        return peer is null || Client is not null;
    }
}
