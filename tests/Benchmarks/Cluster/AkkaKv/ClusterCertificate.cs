using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using AkkaKv.Protocol;

namespace AkkaKv.Benchmarks;

/// <summary>A temporary self-signed certificate for mutual TLS. The nodes and the client all present it and pin it.</summary>
internal sealed class ClusterCertificate
{
    /// <summary>Creates the certificate and writes it, with its private key, to the folder.</summary>
    public ClusterCertificate(string folder)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=akkakv-benchmark", key, HashAlgorithmName.SHA256);
        using var certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddHours(-1), DateTimeOffset.UtcNow.AddDays(90));
        var file = Path.Combine(Directory.CreateDirectory(folder).FullName, "cluster.pem");
        File.WriteAllText(file, $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");

        var fingerprint = PeerTls.FingerprintOf(certificate);
        NodeSettings = $$"""remote.tls { enabled = on, certificate-file = "{{file}}", pinned = ["{{fingerprint}}"] }""";
        ClientTls = new PeerTls(PeerTls.ReadCertificate(file), [], [fingerprint]);
    }

    /// <summary>The HOCON under <c>akkakv</c> that enables TLS for Akka and for lanes.</summary>
    public string NodeSettings { get; }

    public PeerTls ClientTls { get; }
}
