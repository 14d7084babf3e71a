using System.Net.Security;

namespace AkkaKv.Protocol;

/// <summary>Applies the application's TLS options to connections.</summary>
internal static class ClientTls
{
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
}
