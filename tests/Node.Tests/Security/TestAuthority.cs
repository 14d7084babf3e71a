using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>A private root or intermediate CA that signs certificates for one test.</summary>
internal sealed class TestAuthority : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly X509Certificate2 _authority;
    private readonly TestAuthority? _root;

    /// <summary>Creates a CA.</summary>
    /// <param name="root">The issuing CA, or null for a root CA.</param>
    public TestAuthority(TestAuthority? root = null)
    {
        _root = root;
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN=test authority {Guid.NewGuid()}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, true));
        var (from, until) = (DateTimeOffset.UtcNow.AddHours(-1), DateTimeOffset.UtcNow.AddDays(1));
        if (root is null)
        {
            _authority = request.CreateSelfSigned(from, until);
        }
        else
        {
            using var signed = request.Create(root._authority, from, until.AddMinutes(-1), RandomNumberGenerator.GetBytes(8));
            _authority = signed.CopyWithPrivateKey(key);
        }

        System.IO.File.WriteAllText(_directory["authority.pem"], _authority.ExportCertificatePem());
    }

    /// <summary>The root certificate that peers trust, in PEM format.</summary>
    public string File => _root?.File ?? OwnFile;

    /// <summary>This CA's own certificate, in PEM format.</summary>
    public string OwnFile => _directory["authority.pem"];

    /// <summary>Issues a certificate for a name and writes it with its key.</summary>
    public (string Certificate, string Key) Write(
        string name, TimeSpan? since = null, TimeSpan? until = null, string? onlyFor = null, bool recordsIssuance = false)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName("localhost");
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        if (onlyFor is not null) request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(onlyFor)], false));
        var now = DateTimeOffset.UtcNow;
        if (recordsIssuance) request.CertificateExtensions.Add(new CertificateIssuance(now, TimeSpan.FromHours(10)).ToExtension());
        var serial = RandomNumberGenerator.GetBytes(8);
        using var signed = request.Create(
            _authority, now - (since ?? TimeSpan.FromMinutes(30)), now + (until ?? TimeSpan.FromHours(10)), serial);
        // Append the intermediate certificate, as cert-manager does.
        System.IO.File.WriteAllText(
            _directory[$"{name}.pem"], signed.ExportCertificatePem() + (_root is null ? "" : $"\n{_authority.ExportCertificatePem()}\n"));
        System.IO.File.WriteAllText(_directory[$"{name}.key"], key.ExportPkcs8PrivateKeyPem());
        return (_directory[$"{name}.pem"], _directory[$"{name}.key"]);
    }

    /// <summary>The TLS configuration for a peer with a certificate from this CA.</summary>
    public PeerTls Peer(string name)
    {
        var (certificate, key) = Write(name);
        return new PeerTls(PeerTls.ReadCertificate(certificate, key), PeerTls.ReadAuthorities(File), []);
    }

    /// <summary>The settings for a node that uses a certificate from this CA on both listeners.</summary>
    public string Hocon(string name)
    {
        var (certificate, key) = Write(name);
        return $$"""
            akkakv.remote.tls { enabled = on, certificate-file = "{{certificate}}", key-file = "{{key}}", authorities-file = "{{File}}" }
            akkakv.http.tls { enabled = on, certificate-file = "{{certificate}}", key-file = "{{key}}" }
            """;
    }

    public void Dispose()
    {
        if (_root is not null)
        {
            // PeerTls added the certificate to this store for Akka.
            using var store = new X509Store(StoreName.CertificateAuthority, StoreLocation.CurrentUser, OpenFlags.ReadWrite);
            store.Remove(_authority);
        }

        _authority.Dispose();
        _directory.Dispose();
    }
}
