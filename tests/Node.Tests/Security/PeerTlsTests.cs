using System.Security.Cryptography.X509Certificates;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class PeerTlsTests : IDisposable
{
    private readonly TestAuthority _own = new();
    private readonly TestAuthority _foreign = new();

    [Fact]
    public void Peer_signed_by_the_ca_should_be_accepted()
    {
        var tls = _own.Peer("n1");
        Assert.True(tls.Accepts(_own.Peer("n2").Certificate, out var reason), reason);
        Assert.True(tls.Accepts(tls.Certificate, out reason), reason);
    }

    [Fact]
    public void Peer_signed_by_an_intermediate_ca_should_be_accepted()
    {
        using var below = new TestAuthority(_own);
        using var other = new TestAuthority(_own);
        var (file, key) = below.Write("n2");
        var chained = PeerTls.ReadCertificate(file, key);
        using var bare = X509CertificateLoader.LoadCertificate(chained.Export(X509ContentType.Cert));
        Assert.Single(PeerTls.IntermediatesOf(chained));

        // The intermediate CA comes from the local certificate file, or from the chain that the peer sent.
        Assert.True(below.Peer("n1").Accepts(bare, out var reason), reason);
        using var sent = new X509Chain();
        sent.ChainPolicy.ExtraStore.AddRange(PeerTls.IntermediatesOf(chained));
        Assert.True(_own.Peer("n1").Accepts(bare, sent, out reason), reason);
        Assert.True(other.Peer("n1").Accepts(bare, sent, out reason), reason);
        Assert.False(_foreign.Peer("n1").Accepts(bare, sent, out _));
        Assert.False(other.Peer("n1").Accepts(bare, out reason));
        Assert.Contains("authorities-file", reason, StringComparison.Ordinal);

        // The same from PKCS#12.
        X509Certificate2Collection both = [chained, .. PeerTls.IntermediatesOf(chained)];
        File.WriteAllBytes(file + ".pfx", both.Export(X509ContentType.Pkcs12, "hush")!);
        Assert.Single(PeerTls.IntermediatesOf(PeerTls.ReadCertificate(file + ".pfx", password: "hush")));
    }

    [Fact]
    public void Peer_from_another_ca_should_be_rejected_with_the_reason()
    {
        Assert.False(_own.Peer("n1").Accepts(_foreign.Peer("n2").Certificate, out var reason));
        Assert.Contains("not signed by a trusted CA", reason, StringComparison.Ordinal);
        Assert.Contains("CN=n2", reason, StringComparison.Ordinal);
    }

    [Fact]
    public void Peer_without_a_certificate_should_be_rejected()
    {
        Assert.False(_own.Peer("n1").Accepts(null, out var reason));
        Assert.Equal("it presented no certificate", reason);
    }

    [Fact]
    public void Expired_or_not_yet_valid_certificate_should_be_rejected()
    {
        var tls = _own.Peer("n1");
        var (over, overKey) = _own.Write("over", since: TimeSpan.FromMinutes(30), until: TimeSpan.FromMinutes(-1));
        var (early, earlyKey) = _own.Write("early", since: TimeSpan.FromMinutes(-1));
        Assert.False(tls.Accepts(PeerTls.ReadCertificate(over, overKey), out var reason));
        Assert.Contains("is only valid from", reason, StringComparison.Ordinal);
        Assert.False(tls.Accepts(PeerTls.ReadCertificate(early, earlyKey), out _));
    }

    [Fact]
    public void Only_pinned_certificates_should_be_accepted_without_a_ca()
    {
        var pinned = _foreign.Peer("n2").Certificate;
        var fingerprint = string.Join(':', PeerTls.FingerprintOf(pinned).ToLowerInvariant().Chunk(2).Select(pair => new string(pair)));
        var tls = new PeerTls(_own.Peer("n1").Certificate, [], [fingerprint]);
        Assert.True(tls.Accepts(pinned, out var reason), reason);
        Assert.False(tls.Accepts(_own.Peer("n3").Certificate, out reason));
        Assert.Contains("pinned", reason, StringComparison.Ordinal);
    }

    [Fact]
    public void Configuration_that_trusts_no_peer_should_be_rejected()
    {
        var certificate = _own.Peer("n1").Certificate;
        Assert.Throws<ArgumentException>(() => new PeerTls(certificate, [], []));
        using var withoutKey = X509CertificateLoader.LoadCertificate(certificate.Export(X509ContentType.Cert));
        Assert.Throws<ArgumentException>(() => new PeerTls(withoutKey, [], ["00"]));
    }

    [Fact]
    public void Error_should_name_the_setting_of_an_unreadable_file()
    {
        var (certificate, key) = _own.Write("n1");
        Assert.StartsWith("akkakv.remote.tls.certificate-file is empty", Fault("akkakv.remote.tls.enabled = on"), StringComparison.Ordinal);
        Assert.StartsWith(
            "akkakv.remote.tls.authorities-file and akkakv.remote.tls.pinned are both empty",
            Fault($"akkakv.remote.tls {{ enabled = on, certificate-file = \"{certificate}\", key-file = \"{key}\" }}"),
            StringComparison.Ordinal);
        Assert.StartsWith(
            "akkakv.http.tls.certificate-file is '"
                + _own.File, Fault($"akkakv.http.tls {{ enabled = on, certificate-file = \"{_own.File}\" }}"), StringComparison.Ordinal);
    }

    public void Dispose()
    {
        _own.Dispose();
        _foreign.Dispose();
    }

    private static string Fault(string hocon) =>
        Assert.Throws<SettingsException>(() => NodeSettings.FromHocon("akkakv.node.name = n1\n" + hocon)).Message;
}
