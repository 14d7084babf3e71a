using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The certificate that a listener for clients currently presents. Thread-safe.</summary>
/// <param name="initial">The certificate that was read at startup.</param>
internal sealed class ServerCertificate(X509Certificate2 initial)
{
    private volatile SslStreamCertificateContext? _renewed;

    public X509Certificate2 Current => _renewed?.TargetCertificate ?? initial;

    /// <summary>The current certificate with its chain.</summary>
    public SslStreamCertificateContext Context =>
        _renewed ?? (field ??= SslStreamCertificateContext.Create(initial, PeerTls.IntermediatesOf(initial), offline: true));

    /// <summary>The chain that replaces the initial one; null until the certificate has been reloaded.</summary>
    public SslStreamCertificateContext? Renewed
    {
        get => _renewed;
        set => _renewed = value;
    }
}
