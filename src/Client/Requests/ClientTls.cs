using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace AkkaKv.Protocol;

/// <summary>Applies the application's TLS options to connections.</summary>
internal static class ClientTls
{
    /// <summary>The application's TLS options, with the trust anchors of its CA file if it has one.</summary>
    /// <exception cref="ArgumentException">The file is unreadable, or conflicts with the other options.</exception>
    public static SslClientAuthenticationOptions? Of(AkkaKvOptions options, IEnumerable<HttpEndpoint> endpoints)
    {
        if (string.IsNullOrEmpty(options.CaFile)) return options.Tls;
        if (endpoints.FirstOrDefault(endpoint => endpoint.DiscoveryUri.Scheme != Uri.UriSchemeHttps) is { } plain)
            throw new ArgumentException($"CaFile is set, but {plain.Address} would not be encrypted. Begin each endpoint with https://.");
        if (options.Tls?.CertificateChainPolicy is not null)
            throw new ArgumentException("CaFile and Tls.CertificateChainPolicy are both set. Set only one of them.");
        var tls = Copy(options.Tls, host: null);
        tls.CertificateChainPolicy = TrustAnchors.PolicyOf(ReadAuthorities(options.CaFile));
        return tls;
    }

    public static bool HasCertificate(SslClientAuthenticationOptions? tls) =>
        tls is { ClientCertificates.Count: > 0 } or { ClientCertificateContext: not null }
            or { LocalCertificateSelectionCallback: not null };

    /// <summary>The options for one host; each connection needs its own copy.</summary>
    public static SslClientAuthenticationOptions Copy(SslClientAuthenticationOptions? tls, string? host) =>
        tls is null ? new() { TargetHost = host } : CopyOf(tls, host);

    private static SslClientAuthenticationOptions CopyOf(SslClientAuthenticationOptions tls, string? host) => new()
    {
        TargetHost = tls.TargetHost ?? host,
        AllowRenegotiation = tls.AllowRenegotiation,
        AllowTlsResume = tls.AllowTlsResume,
        CertificateChainPolicy = tls.CertificateChainPolicy,
        CertificateRevocationCheckMode = tls.CertificateRevocationCheckMode,
        CipherSuitesPolicy = tls.CipherSuitesPolicy,
        ClientCertificateContext = tls.ClientCertificateContext,
        ClientCertificates = tls.ClientCertificates,
        EnabledSslProtocols = tls.EnabledSslProtocols,
        EncryptionPolicy = tls.EncryptionPolicy,
        LocalCertificateSelectionCallback = tls.LocalCertificateSelectionCallback,
        RemoteCertificateValidationCallback =
            TrustAnchors.ServerValidation(tls.CertificateChainPolicy, tls.RemoteCertificateValidationCallback),
    };

    private static X509Certificate2Collection ReadAuthorities(string file)
    {
        var authorities = new X509Certificate2Collection();
        try
        {
            authorities.ImportFromPemFile(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new ArgumentException($"Cannot read the CaFile '{file}': {e.Message}", e);
        }

        return authorities.Count > 0
            ? authorities
            : throw new ArgumentException($"The CaFile '{file}' has no certificate in PEM format. Use the cluster's ca.crt.");
    }
}
