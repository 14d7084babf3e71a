using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Replaces the TLS files of running nodes, and checks the result with real handshakes.</summary>
[Soak("nodes")]
public sealed class CertificateRenewalTests : IDisposable
{
    private readonly TestAuthority _old = new();
    private readonly TestAuthority _new = new();
    private readonly TempDirectory _data = new();

    [Fact]
    public async Task Node_should_move_to_a_new_ca_on_every_listener_without_a_restart()
    {
        using var volume = new SecretVolume(_old.Write("first"), _old);
        var (lanes, metrics) = (LoopbackPorts.Reserve(), LoopbackPorts.Reserve());
        await using var cluster = new TestCluster(
            1, $"{OneNode.Hocon}\n{volume.Hocon}akkakv.lanes.port = {lanes}\nakkakv.metrics.port = {metrics}");
        var node = cluster[0];
        await node.StartAndServeAsync();
        int[] ports = [node.Running.HttpAddress.Port, metrics, lanes, node.Port];
        foreach (var port in ports) Assert.Equal("CN=first", await PresentedAtAsync(port, _old.Peer("client")));

        volume.Update(_new.Write("second"), _new);
        await UsesAsync(node, "CN=second");
        foreach (var port in ports) Assert.Equal("CN=second", await PresentedAtAsync(port, _new.Peer("client")));
        Assert.Equal("CN=second", await PresentedByAkkaAsync(node, _new.Peer("peer")));

        // Both clients trust the node, so only the node's CA file decides which of them can connect.
        await using (var trusted = Connect(node, _new, Eventually.Limit)) await trusted.PutAsync("key", "value");
        await using (var former = Connect(node, _old, TimeSpan.FromSeconds(1)))
            await Assert.ThrowsAnyAsync<AkkaKvException>(() => former.PutAsync("key", "value"));

        volume.Update((_new.Write("third").Certificate, _new.Write("unrelated").Key), _new);
        await Eventually.HoldsAsync(
            () => CertificatesOf(node).All(state => state.ReloadError is not null), "the node rejects the mismatched key");
        foreach (var port in ports) Assert.Equal("CN=second", await PresentedAtAsync(port, _new.Peer("client")));
        var scrape = await GetAsync(node, "/metrics");
        Assert.Matches("""akkakv_certificate_stale\{[^}]*listener="remote"[^}]*\} 1""", scrape);
        Assert.Matches("""akkakv_certificate_remaining_seconds\{[^}]*listener="http"[^}]*\} 35\d\d\d""", scrape);
        Assert.Matches("""akkakv_certificate_lifetime_seconds\{[^}]*listener="http"[^}]*\} 37800""", scrape);
        Assert.Contains("certificate-rejected", await GetAsync(node, "/cluster/status"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Status_should_warn_about_another_member_until_its_certificate_is_renewed()
    {
        using var first = new SecretVolume(_old.Write("n1"), _old);
        using var second = new SecretVolume(_old.Write("n2", since: TimeSpan.FromMinutes(55), until: TimeSpan.FromMinutes(10)), _old);
        int[] ports = [LoopbackPorts.Reserve(), LoopbackPorts.Reserve()];
        const string Pair = "akkakv.cluster { expect = 2, replicas = 2, write-quorum = 2, read-quorum = 1 }\n";
        await using var n1 = new TestNode("n1", _data["n1"], ports[0], ports, Pair + first.Hocon);
        await using var n2 = new TestNode("n2", _data["n2"], ports[1], ports, Pair + second.Hocon);
        await Task.WhenAll(n1.StartAndServeAsync(), n2.StartAndServeAsync());
        await Eventually.HoldsAsync(async () => await ExpiringAsync(n1) is ["n2"], "n1 reports the certificate of n2");

        first.Update(_new.Write("n1-renewed"), _new);
        second.Update(_new.Write("n2-renewed"), _new);
        await Task.WhenAll(UsesAsync(n1, "CN=n1-renewed"), UsesAsync(n2, "CN=n2-renewed"));
        await Eventually.HoldsAsync(async () => await ExpiringAsync(n1) is [], "the finding is cleared");

        // After its restart, n2 has never known the old CA, so each connection from n1 proves that n1 presents the new certificate.
        await n2.StopAsync();
        await n2.StartAndServeAsync();
        await using var client = Connect(n1, _new, Eventually.Limit);
        Assert.IsType<Written>(await client.SendAsync(new Put("key", "value") { W = Consistency.All }));
    }

    [Fact]
    public async Task Node_should_start_with_a_certificate_that_akka_cannot_replace()
    {
        using var volume = new SecretVolume(_old.Write("server", onlyFor: "1.3.6.1.5.5.7.3.1"), _old);
        await using var cluster = new TestCluster(1, $"{OneNode.Hocon}\n{volume.Hocon}");
        await cluster[0].StartAndServeAsync();
        Assert.Equal("CN=server", await PresentedAtAsync(cluster[0].Port, _old.Peer("client")));
    }

    public void Dispose()
    {
        _old.Dispose();
        _new.Dispose();
        _data.Dispose();
    }

    private static IEnumerable<CertificateState> CertificatesOf(TestNode node) => node.Running.Parts.Certificates.States;

    private static Task UsesAsync(TestNode node, string subject) =>
        Eventually.HoldsAsync(() => CertificatesOf(node).All(state => state.Subject == subject), $"{node.Name} loads {subject}");

    /// <summary>Completes a handshake with a listener, and returns the subject of its certificate.</summary>
    private static async Task<string> PresentedAtAsync(int port, PeerTls client)
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, port);
        await using var tls = new SslStream(socket.GetStream());
        await Eventually.CompletesAsync(tls.AuthenticateAsClientAsync(client.ToConnect("localhost")), "the handshake completes");
        return tls.RemoteCertificate!.Subject;
    }

    /// <summary>Makes the node open an Akka connection, and returns the subject of its client certificate.</summary>
    private static async Task<string> PresentedByAkkaAsync(TestNode node, PeerTls peer)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        node.Running.ActorSystem.ActorSelection($"akka.ssl.tcp://akkakv@{listener.LocalEndpoint}/user/peer").Tell(new Identify(1));
        using var socket = await Eventually.CompletesAsync(listener.AcceptTcpClientAsync(), "the node connects");
        await using var tls = new SslStream(socket.GetStream());
        await Eventually.CompletesAsync(tls.AuthenticateAsServerAsync(peer.ToAccept()), "the handshake completes");
        return tls.RemoteCertificate!.Subject;
    }

    private X509Certificate2Collection BothAuthorities() => [.. PeerTls.ReadAuthorities(_old.File), .. PeerTls.ReadAuthorities(_new.File)];

    private AkkaKvClient Connect(TestNode node, TestAuthority issuer, TimeSpan timeout) => AkkaKvClient.Connect(
        [$"127.0.0.1:{node.Port}"],
        new AkkaKvClientOptions { Timeout = timeout, Tls = new PeerTls(issuer.Peer("client").Certificate, BothAuthorities(), []) });

    private async Task<string?[]> ExpiringAsync(TestNode node) =>
    [
        .. JsonSerializer.Deserialize<JsonElement>(await GetAsync(node, "/cluster/status")).GetProperty("allFindings").EnumerateArray()
            .Where(finding => finding.GetProperty("kind").GetString() == "certificate-expiring")
            .Select(finding => finding.GetProperty("subject").GetString()),
    ];

    /// <summary>Sends a request over HTTP/2, which must still be negotiated after a reload.</summary>
    private async Task<string> GetAsync(TestNode node, string path)
    {
        using var handler = new SocketsHttpHandler();
        handler.SslOptions.CertificateChainPolicy =
            new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        handler.SslOptions.CertificateChainPolicy.CustomTrustStore.AddRange(BothAuthorities());
        using var http = new HttpClient(handler)
        {
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        return await http.GetStringAsync(new Uri(node.Running.HttpAddress, path));
    }
}
