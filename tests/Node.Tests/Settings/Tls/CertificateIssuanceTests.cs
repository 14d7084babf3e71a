using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class CertificateIssuanceTests
{
    [Fact]
    public void Issuance_should_be_read_as_written_for_every_millisecond_of_a_second()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var name = new X500DistinguishedName("CN=client");
        var signer = X509SignatureGenerator.CreateForECDsa(key);
        var second = new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

        for (var millisecond = 0; millisecond < 1000; millisecond++)
        {
            var written = new CertificateIssuance(second.AddMilliseconds(millisecond), TimeSpan.FromDays(30));
            var request = new CertificateRequest(name, key, HashAlgorithmName.SHA256);
            request.CertificateExtensions.Add(written.ToExtension());
            using var certificate = request.Create(name, signer, second - CertificateIssuance.Backdating, second + written.Lifetime, [1]);

            Assert.Equal(written, CertificateIssuance.Of(certificate));
        }
    }
}
