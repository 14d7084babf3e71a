using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class CertificateReloaderTests : IDisposable
{
    private const string ServerOnly = "1.3.6.1.5.5.7.3.1";
    private const string ClientOnly = "1.3.6.1.5.5.7.3.2";

    private readonly TestAuthority _authority = new();
    private readonly TestAuthority _other = new();
    private readonly FakeTimeProvider _time = new(DateTimeOffset.UtcNow);
    private readonly SecretVolume _volume;
    private SecuritySettings _security = null!;
    private NodeCertificates _certificates = null!;

    public CertificateReloaderTests()
    {
        _volume = new SecretVolume(_authority.Write("old"), _authority);
        Start();
    }

    private CertificateState Remote => _certificates.States.Single(state => state.Listener == "remote");

    private CertificateState Http => _certificates.States.Single(state => state.Listener == "http");

    private (string Remote, string Http) InUse => (_security.Remote!.Certificate.Subject, _security.Https!.Current.Subject);

    [Fact]
    public void Changed_files_should_be_loaded_once_when_two_checks_agree()
    {
        Assert.Equal(0, Check(times: 3));
        _volume.Update(_authority.Write("new"), _authority);
        Assert.Equal(0, Check(times: 1));
        Assert.Equal(("CN=old", "CN=old"), InUse);
        Assert.Equal(2, Check(times: 3));
        Assert.Equal(("CN=new", "CN=new"), InUse);
        Assert.Equal(("CN=new", "CN=new"), (Remote.Subject, Http.Subject));
    }

    [Theory]
    [InlineData("truncated", "tls.crt is empty or incomplete")]
    [InlineData("empty", "tls.key is empty or incomplete")]
    [InlineData("missing", "tls.key cannot be read")]
    [InlineData("garbage", "cannot be loaded")]
    [InlineData("mismatched", "tls.key cannot be loaded")]
    [InlineData("expired", "CN=new expired at")]
    [InlineData("client only", "does not allow")]
    [Trait("Category", "Slow")]
    public void Defective_replacement_should_be_reported_once_and_keep_the_old_certificate(string defect, string error)
    {
        _volume.Update(
            _authority.Write(
                "new", until: defect == "expired" ? TimeSpan.FromMinutes(-1) : null, onlyFor: defect == "client only" ? ClientOnly : null),
            _authority);
        if (defect == "truncated") File.WriteAllText(_volume.Certificate, File.ReadAllText(_volume.Certificate)[..300]);
        if (defect == "empty") File.WriteAllText(_volume.Key, "");
        if (defect == "missing") File.Delete(File.ResolveLinkTarget(_volume.Key, returnFinalTarget: true)!.FullName);
        if (defect == "garbage") File.WriteAllText(_volume.Certificate, "not a certificate");
        if (defect == "mismatched") File.WriteAllText(_volume.Key, File.ReadAllText(_authority.Write("unrelated").Key));

        Assert.Equal(2, Check(times: 4));
        Assert.Equal(("CN=old", "CN=old"), InUse);
        Assert.All(_certificates.States, state => Assert.Contains(error, state.ReloadError, StringComparison.Ordinal));

        _volume.Update(_authority.Write("corrected"), _authority);
        Check(times: 2);
        Assert.Equal(("CN=corrected", "CN=corrected"), InUse);
        Assert.All(_certificates.States, state => Assert.Null(state.ReloadError));
    }

    [Fact]
    public void Restoring_the_old_files_should_clear_the_error()
    {
        var key = File.ReadAllText(_volume.Key);
        File.WriteAllText(_volume.Key, "");
        Check(times: 2);
        Assert.NotNull(Remote.ReloadError);
        File.WriteAllText(_volume.Key, key);
        Check(times: 1);
        Assert.Null(Remote.ReloadError);
    }

    [Fact]
    public void Certificate_should_be_used_once_it_becomes_valid()
    {
        _volume.Update(_authority.Write("early", since: TimeSpan.FromMinutes(-10)), _authority);
        Check(times: 2);
        Assert.Contains("is not valid until", Http.ReloadError, StringComparison.Ordinal);
        _time.Advance(TimeSpan.FromMinutes(15));
        Check(times: 1);
        Assert.Equal("CN=early", InUse.Http);
    }

    [Fact]
    public void Ca_file_that_is_truncated_or_does_not_trust_the_node_should_be_rejected()
    {
        var (own, other) = (File.ReadAllText(_authority.File), File.ReadAllText(_other.File));
        foreach (var (contents, error) in new[]
        {
            ($"{own}\n{other[..^3]}", "incomplete"), (other, "other nodes would reject this node"), ("# none\n", "contains no certificate"),
        })
        {
            File.WriteAllText(_volume.Authorities, contents);
            Check(times: 2);
            Assert.Contains(error, Remote.ReloadError, StringComparison.Ordinal);
            Assert.True(_security.Remote!.Accepts(_authority.Peer("peer").Certificate, out _));
            Assert.False(_security.Remote.Accepts(_other.Peer("peer").Certificate, out _));
        }
    }

    [Fact]
    public void Certificate_that_is_not_pinned_should_be_rejected_without_a_ca()
    {
        var pin = PeerTls.FingerprintOf(_security.Remote!.Certificate);
        Start($$"""akkakv.remote.tls { authorities-file = "", pinned = ["{{pin}}"] }""");
        _volume.Update(_authority.Write("new"), _authority);
        Check(times: 2);
        Assert.Equal("CN=old", InUse.Remote);
        Assert.Contains("not pinned", Remote.ReloadError, StringComparison.Ordinal);
    }

    [Fact]
    public void Certificate_that_akka_cannot_replace_should_require_a_restart()
    {
        _volume.Update(_authority.Write("server", until: TimeSpan.FromHours(1), onlyFor: ServerOnly), _authority);
        Start();
        _certificates.Remote!.ToAkkaSetup(_time.GetUtcNow());
        Assert.Null(Remote.RestartReason);

        _volume.Update(_authority.Write("new"), _authority);
        Check(times: 2);
        Assert.Equal(("CN=new", "CN=new"), InUse);
        Assert.Equal("CN=server", Remote.Subject);
        Assert.Contains("both server and client", Remote.RestartReason, StringComparison.Ordinal);
    }

    public void Dispose()
    {
        _volume.Dispose();
        _authority.Dispose();
        _other.Dispose();
    }

    private void Start(string hocon = "")
    {
        _security = NodeSettings.FromHocon("akkakv.node.name = n1\n" + _volume.Hocon + hocon).Security;
        _certificates = new NodeCertificates(_security, _time);
    }

    /// <summary>Returns the number of reloads and rejections that the checks report.</summary>
    private int Check(int times) => Enumerable.Range(0, times).Sum(_ => _certificates.Reloaders.Count(reloader => reloader.Check()));
}
