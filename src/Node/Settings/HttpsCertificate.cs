using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace AkkaKv.Node;

/// <summary>The certificate that the HTTP and metrics listeners currently present. Thread-safe.</summary>
/// <param name="initial">The certificate that was read at startup.</param>
internal sealed class HttpsCertificate(X509Certificate2 initial)
{
    private volatile SslStreamCertificateContext? _renewed;

    public X509Certificate2 Current => _renewed?.TargetCertificate ?? initial;

    /// <summary>The chain that replaces the initial one; null until the certificate has been reloaded.</summary>
    public SslStreamCertificateContext? Renewed
    {
        get => _renewed;
        set => _renewed = value;
    }
}
