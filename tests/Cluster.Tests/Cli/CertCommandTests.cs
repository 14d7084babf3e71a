using System.Security.Cryptography.X509Certificates;
using AkkaKv.Protocol;
using AkkaKv.Testing;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Cli.Tests;

public sealed class CertCommandTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly FakeTimeProvider _time = new(DateTimeOffset.UtcNow);

    [ProgramFact("openssl")]
    public async Task Certificates_should_pass_strict_verification_only_for_their_own_role()
    {
        await CreateAsync();
        await SucceedsAsync("create-node", "10.0.0.1", "--also", "*.Example.net", "--also", "fd00::1");
        await SucceedsAsync("renew", "--ca", "--lifetime", "4000d");

        Assert.True(Verifies("ca.crt", "node.kv1.pem", "sslserver", "-verify_hostname", "kv1"));
        Assert.True(Verifies("ca.crt", "node.kv1.pem", "sslclient", "-verify_ip", "127.0.0.1"));
        Assert.True(Verifies("client-ca.crt", "client.root.pem", "sslclient"));
        Assert.False(Verifies("client-ca.crt", "client.root.pem", "sslserver"));
        Assert.False(Verifies("ca.crt", "client.root.pem", "sslclient"));
        await SucceedsAsync("renew");
        Assert.True(Verifies("ca.crt", "node.10.0.0.1.pem", "sslserver", "-verify_hostname", "a.example.net", "-verify_ip", "fd00::1"));

        bool Verifies(string authority, string file, string purpose, params string[] more) => Command.Succeeds(
            "openssl", ["verify", "-x509_strict", "-purpose", purpose, .. more, "-CAfile", _folder[authority], _folder[file]]);
    }

    [Fact]
    public async Task Node_should_name_the_setting_that_has_a_client_certificate()
    {
        await CreateAsync();

        var failure = Assert.Throws<Node.SettingsException>(() => Node.NodeSettings.FromOverrides(
            ["akkakv.node.name = kv1", $"akkakv.security.certificate-file = \"{_folder["client.root.pem"]}\""]));

        Assert.Contains("akkakv.security.certificate-file is not a node's certificate", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Only_files_without_a_key_should_be_readable_by_others()
    {
        await CreateAsync();
        if (OperatingSystem.IsWindows()) return;
        File.SetUnixFileMode(_folder["node.kv1.pem"], (UnixFileMode)Convert.ToInt32("666", 8));
        await SucceedsAsync("renew");

        foreach (var (file, text) in Contents())
        {
            var mode = Convert.ToString((int)File.GetUnixFileMode(_folder[file]), 8);
            Assert.Equal((file, text.Contains("PRIVATE KEY", StringComparison.Ordinal) ? "600" : "644"), (file, mode));
        }
    }

    [Fact]
    public async Task Repeated_commands_should_change_nothing()
    {
        await CreateAsync();
        var before = Contents();

        await CreateAsync();
        await FailsAsync("is for other names", "create-node", "kv2", "kv1", "--also", "kv.example.net");
        Assert.Equal(before, Contents());

        await SucceedsAsync("create-node", "kv1", "--also", "kv.example.net", "--overwrite");
        Assert.True(Certificate("node.kv1.pem").MatchesHostname("kv.example.net"));
    }

    [Theory]
    [InlineData("ca.key", null, "is missing")]
    [InlineData("ca.key", "damaged", "cannot be read")]
    [InlineData("ca.crt", "damaged", "cannot be read")]
    [InlineData("client-ca.key", "ca.key", "has no usable CA certificate")]
    public async Task Damaged_ca_should_be_reported_and_never_replaced(string file, string? replacement, string error)
    {
        await CreateAsync();
        if (replacement is null) File.Delete(_folder[file]);
        else _folder.Write(file, Contents().GetValueOrDefault(replacement, replacement));
        var before = Contents();

        await FailsAsync(error, "create-ca");
        await FailsAsync(error, "renew");
        await FailsAsync(error, "renew", "--ca", "--lifetime", "4000d");
        Assert.Equal(before, Contents());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Commands_should_complete_after_a_failure_at_any_sync()
    {
        for (var call = 1; ; call++)
        {
            foreach (var file in Directory.GetFiles(_folder.Path)) File.Delete(file);
            var sync = new FailingSync(call);
            var failure = await Xunit.Record.ExceptionAsync(async () =>
            {
                using var directory = new CertificateDirectory(_folder.Path, sync);
                var manager = new CertificateManager(directory, _time.GetUtcNow(), _ => { });
                await manager.CreateAuthoritiesAsync(CertificateManager.AuthorityLifetime);
                await manager.CreateAsync(CertificateRole.Node, [CertificateSubject.OfNode("kv1", [])], TimeSpan.FromDays(1), false);
                await manager.RenewAsync(CertificateManager.CertificateLifetime, within: null);
            });
            Assert.Equal(sync.HasFailed, failure is IOException or CliException);
            var survivors = Contents();
            // A killed command also leaves its temporary file.
            _folder.Write("client.root.pem.1.new", "partial");

            await CreateAsync();
            Assert.All(survivors, file => Assert.Equal(file.Value, Contents()[file.Key]));
            Assert.Equal(6, Contents().Count);
            var tls = new PeerTls(PeerTls.ReadCertificate(_folder["node.kv1.pem"]), PeerTls.ReadAuthorities(_folder["ca.crt"]), []);
            Assert.True(tls.Accepts(tls.Certificate, out var reason), reason);
            if (!sync.HasFailed) break;
        }
    }

    [Fact]
    public async Task Renewal_should_replace_the_due_certificates_and_their_keys()
    {
        await CreateAsync();
        await SucceedsAsync("create-client", "shop", "--lifetime", "40d");
        var (before, old) = (Contents(), Certificate("client.shop.pem"));

        _time.Advance(TimeSpan.FromDays(20));
        await SucceedsAsync("renew", "--within", "30d");

        Assert.Equal(["client.shop.pem"], Contents().Except(before).Select(file => file.Key));
        var renewed = Certificate("client.shop.pem");
        Assert.Equal((old.Subject, TimeSpan.FromDays(20)), (renewed.Subject, renewed.NotAfter.ToUniversalTime() - old.NotAfter.ToUniversalTime()));
        Assert.NotEqual(old.GetPublicKey(), renewed.GetPublicKey());
    }

    [Fact]
    public async Task Renewal_should_keep_each_lifetime_unless_one_is_given()
    {
        await SucceedsAsync("create-ca", "--lifetime", "100d");
        await SucceedsAsync("create-client", "week", "--lifetime", "7d");
        await SucceedsAsync("create-node", "kv1", "--lifetime", "90d");

        // The node's certificate is cut short by its CA, which must not shorten its later ones.
        _time.Advance(TimeSpan.FromDays(50));
        await SucceedsAsync("renew");
        Assert.Equal((7, 50), (DaysLeft("client.week.pem"), DaysLeft("node.kv1.pem")));
        await SucceedsAsync("renew", "--ca");
        await SucceedsAsync("renew");
        Assert.Equal((100, 7, 90), (DaysLeft("ca.crt"), DaysLeft("client.week.pem"), DaysLeft("node.kv1.pem")));

        await SucceedsAsync("renew", "--lifetime", "30d");
        Assert.Equal((30, 30), (DaysLeft("client.week.pem"), DaysLeft("node.kv1.pem")));

        double DaysLeft(string file) => Math.Round((Certificate(file).NotAfter.ToUniversalTime() - _time.GetUtcNow()).TotalDays, 3);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Revocation_should_keep_the_certificate_in_a_file()
    {
        await CreateAsync();
        await using var cluster = await Cluster.Tests.InProcessCluster.StartAsync(1);
        await cluster.JsonAsync("user", "add", "root", "--no-password");

        var wrong = await cluster.RunAsync("user", "revoke-certificates", "root", "--keep", _folder["node.kv1.pem"]);
        var users = await cluster.JsonAsync("user", "revoke-certificates", "root", "--keep", _folder["client.root.pem"]);

        Assert.Contains("contains no certificate for 'root'", wrong.Error, StringComparison.Ordinal);
        var revokedBefore = users.GetProperty("users")[0].GetProperty("certificatesRevokedBefore").GetDateTimeOffset();
        Assert.Equal(_time.GetUtcNow().ToUnixTimeMilliseconds(), revokedBefore.ToUnixTimeMilliseconds());
    }

    [Fact]
    public async Task Certificates_should_not_outlive_the_ca_until_it_is_renewed()
    {
        await CreateAsync();
        var key = Contents()["ca.key"];
        File.AppendAllText(_folder["ca.crt"], Contents()["client-ca.crt"]);

        _time.Advance(TimeSpan.FromDays(3600));
        Assert.Contains("expires with its CA", (await SucceedsAsync("renew")).Error, StringComparison.Ordinal);
        _time.Advance(TimeSpan.FromDays(100));
        await FailsAsync("cert renew --ca", "renew");
        await SucceedsAsync("renew", "--ca");

        Assert.Equal("", (await SucceedsAsync("renew")).Error);
        Assert.Equal((key, 2), (Contents()["ca.key"], PeerTls.ReadAuthorities(_folder["ca.crt"]).Count));
    }

    [Fact]
    public async Task Renewal_should_not_sign_a_certificate_from_another_ca()
    {
        await CreateAsync();
        File.Copy(_folder["client.root.pem"], _folder["node.root.pem"]);
        var before = Contents();

        await FailsAsync("is from another CA", "renew");
        Assert.Equal(before, Contents());
    }

    [Fact]
    public async Task Concurrent_command_should_fail()
    {
        using var other = new CertificateDirectory(_folder.Path, FileSync.Instance);

        await FailsAsync("Cannot lock", "create-ca");
        Assert.Empty(Contents());
    }

    [Theory]
    [InlineData("is not a host name", "create-node", "kv2", "kv3:4053")]
    [InlineData("is not a host name", "create-node", "../kv2")]
    [InlineData("is not a host name", "create-node", "10.0.1")]
    [InlineData("is not a host name", "create-node", "*.example.net")]
    [InlineData("is not a user name", "create-client", "../shop")]
    [InlineData("at least 2h", "create-client", "shop", "--lifetime", "365")]
    public async Task Invalid_argument_should_create_nothing(string error, params string[] args)
    {
        await CreateAsync();
        var before = Contents();

        await FailsAsync(error, args);
        Assert.Equal(before, Contents());
    }

    public void Dispose() => _folder.Dispose();

    private Dictionary<string, string> Contents() => new DirectoryInfo(_folder.Path).GetFiles().Where(file => file.Name != ".lock")
        .ToDictionary(file => file.Name, file => File.ReadAllText(file.FullName));

    private X509Certificate2 Certificate(string file) => X509Certificate2.CreateFromPem(File.ReadAllText(_folder[file]));

    private async Task CreateAsync()
    {
        await SucceedsAsync("create-ca");
        await SucceedsAsync("create-node", "kv1");
        await SucceedsAsync("create-client", "root");
    }

    private Task<CliRun> RunAsync(string[] args) => CliRun.In(new() { Time = _time }, ["cert", .. args, "--dir", _folder.Path]);

    private async Task<CliRun> SucceedsAsync(params string[] args)
    {
        var run = await RunAsync(args);
        Assert.True(run.ExitCode == ExitCode.Success, run.Error);
        return run;
    }

    private async Task FailsAsync(string error, params string[] args)
    {
        var run = await RunAsync(args);
        Assert.NotEqual(ExitCode.Success, run.ExitCode);
        Assert.Contains(error, run.Error, StringComparison.Ordinal);
    }
}
