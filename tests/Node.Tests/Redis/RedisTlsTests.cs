using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Soak("redis")]
public sealed class RedisTlsTests : IDisposable
{
    private readonly TestAuthority _authority = new();

    [Theory]
    [InlineData(SslProtocols.Tls12)]
    [InlineData(SslProtocols.Tls13)]
    public async Task Pipeline_should_work_over_tls_when_the_connection_pauses(SslProtocols protocol)
    {
        await using var node = await StartAsync(_authority.Write("first"));
        using var client = await RespClient.ConnectAsync(node.Listener.EndPoint, Trusting(_authority, protocol));
        var value = new string('v', 300_000);

        var sending = client.SendRawAsync(
            [.. "SET k 1\r\n"u8, .. Enumerable.Range(0, 10).SelectMany(number => RespClient.Encode("ECHO", $"{number}{value}"))]);
        (await node.Router.NextAsync()).Complete();
        await sending;

        Assert.Equal("Status OK", (await client.ReadAsync()).ToString());
        for (var number = 0; number < 10; number++) Assert.Equal($"Bulk {number}{value}", (await client.ReadAsync()).ToString());
        await client.SendAsync("QUIT");
        Assert.Equal("+OK\r\n", await client.ReadToEndAsync());
    }

    [Fact]
    public async Task Pipeline_behind_a_blocked_command_should_run_only_if_the_client_stays()
    {
        var (certificate, key) = _authority.Write("first");
        var tls = $"akkakv.redis.tls {{ enabled = on, certificate-file = \"{certificate}\", key-file = \"{key}\" }}\n";
        await using var cluster = await OneNode.StartAsync(RedisCluster.Hocon + RedisCluster.LongTimeouts + tls);

        await BlockingTests.CheckPipelineAsync(
            () => RespClient.ConnectAsync(cluster[0].Running.RedisEndPoint!, Trusting(_authority)), largeCommands: 12);
    }

    [Fact]
    public async Task Renewed_certificate_should_be_presented_while_open_connections_continue()
    {
        using var next = new TestAuthority();
        using var volume = new SecretVolume(_authority.Write("first"), _authority);
        await using var node = await StartAsync((volume.Certificate, volume.Key));
        using var open = await RespClient.ConnectAsync(node.Listener.EndPoint, Trusting(_authority));

        volume.Update(next.Write("second"), next);
        var reloader = Assert.Single(node.Parts.Certificates.Reloaders);
        reloader.Check();
        reloader.Check();

        using var renewed = await RespClient.ConnectAsync(node.Listener.EndPoint, Trusting(next));
        Assert.Equal("Status PONG", await renewed.TextAsync("PING"));
        Assert.Equal("Status PONG", await open.TextAsync("PING"));
        Assert.Equal("redis", reloader.State.Listener);
    }

    [Theory]
    [InlineData("SET k plaintext\r\n")]
    [InlineData("\u0016\u0003\u0001")]
    public async Task Connection_without_a_complete_handshake_should_be_closed(string input)
    {
        await using var node = await StartAsync(_authority.Write("first"), "client-timeout = 200ms");
        using var client = await node.ConnectAsync();

        await client.SendRawAsync(input);

        // The client would see a reset or an orderly close, depending on whether its input was read before the timeout.
        await node.WaitAsync(group => group is { Server.AcceptedCount: 1, Count: 0 }, "the connection is closed");
        Assert.Equal(0, await node.ReadAsync(group => group.CommandCount));
    }

    public void Dispose() => _authority.Dispose();

    private static Task<LoneListener> StartAsync((string Certificate, string Key) files, string settings = "") =>
        LoneListener.StartAsync($"tls {{ enabled = on, certificate-file = \"{files.Certificate}\", key-file = \"{files.Key}\" }}\n{settings}");

    private static SslClientAuthenticationOptions Trusting(TestAuthority authority, SslProtocols protocol = SslProtocols.None)
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.AddRange(PeerTls.ReadAuthorities(authority.File));
        return new SslClientAuthenticationOptions { TargetHost = "localhost", EnabledSslProtocols = protocol, CertificateChainPolicy = policy };
    }
}
