using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>A root CA with its private key, which issues ECDSA P-256 certificates in the profile of RFC 5280. Does no I/O.</summary>
/// <param name="key">The CA's key.</param>
/// <param name="certificate">The CA's certificate.</param>
internal sealed class CertificateAuthority(ECDsa key, X509Certificate2 certificate) : IDisposable
{
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";
    private const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";

    public X509Certificate2 Certificate => certificate;

    public static ECDsa CreateKey() => ECDsa.Create(ECCurve.NamedCurves.nistP256);

    /// <summary>Signs a CA's own certificate. The name depends only on the key, so a later one verifies the same certificates.</summary>
    public static X509Certificate2 SelfSign(CertificateRole role, ECDsa key, DateTimeOffset now, TimeSpan lifetime)
    {
        var keyId = new X509SubjectKeyIdentifierExtension(new PublicKey(key), critical: false);
        var name = NameOf($"AkkaKv {role.Name} CA {keyId.SubjectKeyIdentifier![..8]}");
        var request = new CertificateRequest(name, key, HashAlgorithmName.SHA256)
        {
            CertificateExtensions =
            {
                X509BasicConstraintsExtension.CreateForCertificateAuthority(pathLengthConstraint: 0),
                new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true),
                keyId,
            },
        };
        return Sign(request, name, key, now, now + lifetime);
    }

    /// <summary>True if a certificate names this CA as its issuer.</summary>
    public bool IsIssuerOf(X509Certificate2 other) => other.IssuerName.RawData.AsSpan().SequenceEqual(certificate.SubjectName.RawData);

    /// <summary>Issues a certificate for a key. It expires no later than the CA.</summary>
    public X509Certificate2 Issue(CertificateSubject subject, ECDsa subjectKey, DateTimeOffset now, TimeSpan lifetime)
    {
        OidCollection purposes = subject.Role == CertificateRole.Node
            ? [new Oid(ServerAuthentication), new Oid(ClientAuthentication)]
            : [new Oid(ClientAuthentication)];
        var request = new CertificateRequest(NameOf(subject.Name), subjectKey, HashAlgorithmName.SHA256)
        {
            CertificateExtensions =
            {
                X509BasicConstraintsExtension.CreateForEndEntity(critical: true),
                new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true),
                new X509EnhancedKeyUsageExtension(purposes, critical: false),
                new X509SubjectKeyIdentifierExtension(new PublicKey(subjectKey), critical: false),
                X509AuthorityKeyIdentifierExtension.CreateFromCertificate(
                    certificate, includeKeyIdentifier: true, includeIssuerAndSerial: false),
                new CertificateIssuance(now, lifetime).ToExtension(),
            },
        };
        if (subject.Hosts.Count > 0) request.CertificateExtensions.Add(AlternativeNamesOf(subject.Hosts));
        DateTimeOffset limit = certificate.NotAfter.ToUniversalTime();
        return Sign(request, certificate.SubjectName, key, now, now + lifetime < limit ? now + lifetime : limit);
    }

    public void Dispose()
    {
        key.Dispose();
        certificate.Dispose();
    }

    private static X509Certificate2 Sign(
        CertificateRequest request, X500DistinguishedName issuer, ECDsa key, DateTimeOffset now, DateTimeOffset until) =>
        request.Create(
            issuer, X509SignatureGenerator.CreateForECDsa(key), now - CertificateIssuance.Backdating, until,
            RandomNumberGenerator.GetBytes(16));

    private static X500DistinguishedName NameOf(string commonName)
    {
        var name = new X500DistinguishedNameBuilder();
        name.AddCommonName(commonName);
        return name.Build();
    }

    private static X509Extension AlternativeNamesOf(IEnumerable<string> hosts)
    {
        var names = new SubjectAlternativeNameBuilder();
        foreach (var host in hosts)
        {
            if (CertificateSubject.AddressOf(host) is { } address) names.AddIpAddress(address);
            else names.AddDnsName(host);
        }

        return names.Build();
    }
}
