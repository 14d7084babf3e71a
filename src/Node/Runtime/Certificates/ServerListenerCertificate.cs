using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The certificate of the HTTP and metrics listeners, or of the Redis listener.</summary>
internal sealed class ServerListenerCertificate(string listener, ServerCertificate presented) : IListenerCertificate
{
    public string Listener => listener;

    public IReadOnlyList<X509Certificate2> Chain => ChainOf(presented.Current);

    public string? RestartReason => null;

    public string? TryReplace(X509Certificate2? certificate, X509Certificate2Collection authorities, DateTimeOffset now)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        if (CertificateRules.ForHttps(ChainOf(certificate), now) is { } obstacle) return obstacle;
        presented.Renewed = SslStreamCertificateContext.Create(certificate, PeerTls.IntermediatesOf(certificate), offline: true);
        return null;
    }

    private static X509Certificate2[] ChainOf(X509Certificate2 certificate) => [certificate, .. PeerTls.IntermediatesOf(certificate)];
}
