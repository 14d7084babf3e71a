using System.Security.Cryptography.X509Certificates;

namespace AkkaKv.Node;

/// <summary>Decides whether a listener can use a certificate. Each check returns the obstacle as a clause, or null.</summary>
internal static class CertificateRules
{
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";
    private const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";

    /// <summary>Checks a certificate and its intermediates for the HTTPS listeners.</summary>
    public static string? ForHttps(IReadOnlyList<X509Certificate2> chain, DateTimeOffset now) =>
        chain.Select(certificate => Validity(certificate, now)).FirstOrDefault(obstacle => obstacle is not null)
        ?? (AllowsServers(chain[0]) ? null : "the certificate does not allow server authentication");

    /// <summary>Checks what Akka.Remote requires of a certificate that can be replaced while it runs.</summary>
    public static string? ForAkka(X509Certificate2 certificate, DateTimeOffset now)
    {
        if (!AllowsServers(certificate) || !Allows(certificate, ClientAuthentication))
            return "the certificate does not allow both server and client authentication";
        var canSign = certificate.Extensions.OfType<X509KeyUsageExtension>()
            .All(usage => usage.KeyUsages.HasFlag(X509KeyUsageFlags.DigitalSignature));
        return canSign ? Validity(certificate, now) : "the certificate does not allow digital signatures";
    }

    public static string? Validity(X509Certificate2 certificate, DateTimeOffset now)
    {
        var (from, until) = (certificate.NotBefore.ToUniversalTime(), certificate.NotAfter.ToUniversalTime());
        return now > until ? $"the certificate {certificate.Subject} expired at {until:u}"
            : now < from ? $"the certificate {certificate.Subject} is not valid until {from:u}"
            : null;
    }

    public static bool AllowsServers(X509Certificate2 certificate) => Allows(certificate, ServerAuthentication);

    private static bool Allows(X509Certificate2 certificate, string purpose) =>
        certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>().All(usage => usage.EnhancedKeyUsages[purpose] is not null);
}
