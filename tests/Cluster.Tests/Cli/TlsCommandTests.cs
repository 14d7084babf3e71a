using AkkaKv.Node;
using AkkaKv.Node.Tests;
using AkkaKv.Testing;

namespace AkkaKv.Cli.Tests;

/// <summary>The CLI against a node that uses TLS on all of its listeners.</summary>
public sealed class TlsCommandTests
{
    [ProgramFact("true")]
    [Soak("tools")]
    public async Task Lock_should_work_with_the_ca_and_suggest_it_when_it_is_missing()
    {
        using var root = new TestAuthority();
        using var authority = new TestAuthority(root);
        using var sibling = new TestAuthority(root);
        using var folder = new TemporaryFolder();
        var akkaPort = LoopbackPorts.Reserve();
        await using var node = await AkkaKvNode.StartAsync(NodeSettings.FromHocon($$"""
            akkakv.node { name = n1, data-directory = "{{folder.Path.Replace('\\', '/')}}" }
            akkakv.http.port = {{LoopbackPorts.Reserve()}}
            akkakv.remote.port = {{akkaPort}}
            akkakv.cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1, seed-nodes = ["127.0.0.1:{{akkaPort}}"] }
            akkakv.cluster.consistency.strong = ["lock/"]
            {{authority.Hocon("n1")}}
            """));
        await node.WhenServing.WaitAsync(TimeSpan.FromMinutes(2));
        string[] command = ["lock", "lock/a", "--server", node.HttpAddress.ToString()];
        var (certificate, key) = authority.Write("client");

        var withCa = await CliRun.Of([.. command, "--ca", authority.File, "--", "true"]);
        var withCertificate = await CliRun.Of(
            [.. command, "--ca", authority.File, "--client-cert", certificate, "--client-key", key, "--", "true"]);
        var untrusted = await CliRun.Of([.. command, "--", "true"]);

        Assert.Equal((ExitCode.Success, ""), (withCa.ExitCode, withCa.Error));
        Assert.Equal((ExitCode.Success, ""), (withCertificate.ExitCode, withCertificate.Error));
        Assert.Equal(ExitCode.Unavailable, untrusted.ExitCode);
        Assert.Contains("--ca", untrusted.Error, StringComparison.Ordinal);

        // The intermediate CA is enough, also as DER, for the commands that use HTTP and for those that use the .NET client.
        var der = folder.Write("ca.der", Protocol.PeerTls.ReadAuthorities(authority.OwnFile)[0].RawData);
        string[] put = ["put", "a", "1", "--server", node.HttpAddress.ToString()];
        Assert.Equal(ExitCode.Success, (await CliRun.Of([.. put, "--ca", der, "--timeout", "60s"])).ExitCode);
        Assert.Equal(ExitCode.Success, (await CliRun.Of([.. command, "--ca", authority.OwnFile, "--", "true"])).ExitCode);
        var withSibling = await CliRun.Of([.. put, "--ca", sibling.OwnFile]);
        Assert.Equal(ExitCode.Unavailable, withSibling.ExitCode);
        Assert.Contains("--ca", withSibling.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "contains no certificate")]
    [InlineData("-----BEGIN CERTIFICATE-----\nMIIB", "the certificate on line 1 is incomplete")]
    public async Task Unusable_ca_file_should_be_named_before_connecting(string contents, string cause)
    {
        using var folder = new TemporaryFolder();
        var file = folder.Write("ca.pem", contents);

        var run = await CliRun.Of("get", "a", "--server", $"https://127.0.0.1:{LoopbackPorts.Reserve()}", "--ca", file);

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains(file, run.Error, StringComparison.Ordinal);
        Assert.Contains(cause, run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Dev_should_reject_https_instead_of_waiting_forever()
    {
        using var authority = new TestAuthority();
        using var folder = new TemporaryFolder();
        var (certificate, key) = authority.Write("n1");

        var run = await CliRun.Of(
            "dev", "--nodes", "1", "--data", folder.Path, "--redis-port", "off",
            "--http-port", $"{LoopbackPorts.Reserve()}", "--remote-port", $"{LoopbackPorts.Reserve()}",
            "--set", "akkakv.http.tls.enabled=on",
            "--set", $"akkakv.http.tls.certificate-file={certificate}", "--set", $"akkakv.http.tls.key-file={key}");

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains("`akkakv node`", run.Error, StringComparison.Ordinal);
    }
}
