using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace AkkaKv.Deployment.Tests;

/// <summary>The files of a Kubernetes secret of type TLS, self-signed, for the names that the manual requires.</summary>
internal sealed class TlsSecret : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("akkakv-tls-").FullName;

    public TlsSecret()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=akkakv", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName("akkakv.akkakv.svc");
        names.AddDnsName("*.akkakv-nodes.akkakv.svc.cluster.local");
        names.AddDnsName("localhost");
        request.CertificateExtensions.Add(names.Build());
        using var certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddHours(-1), DateTimeOffset.UtcNow.AddHours(1));
        File.WriteAllText(this["tls.crt"], certificate.ExportCertificatePem());
        File.WriteAllText(this["ca.crt"], certificate.ExportCertificatePem());
        File.WriteAllText(this["tls.key"], key.ExportPkcs8PrivateKeyPem());
    }

    public string Folder => _folder;

    public string this[string name] => Path.Combine(_folder, name);

    /// <summary>The policy of a client that trusts only <c>ca.crt</c>.</summary>
    public X509ChainPolicy Trust() => new()
    {
        TrustMode = X509ChainTrustMode.CustomRootTrust,
        RevocationMode = X509RevocationMode.NoCheck,
        CustomTrustStore = { X509CertificateLoader.LoadCertificateFromFile(this["ca.crt"]) },
    };

    public void Dispose() => Directory.Delete(_folder, recursive: true);
}
