using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;
using AkkaKv.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaKv.Node.Tests;

/// <summary>
/// Three nodes with TLS on both listeners. All trust one root CA, which has signed only two intermediate CAs: one for nodes and one for
/// clients.
/// </summary>
#pragma warning disable CA1001 // xunit disposes what it has initialized.
[Trait("Category", "Slow")]
public sealed class TlsClusterTests : IAsyncLifetime
#pragma warning restore CA1001
{
    private readonly TestAuthority _root = new();
    private readonly TestAuthority _nodes;
    private readonly TestAuthority _own;
    private readonly TestAuthority _foreign = new();
    private readonly LogLines _log = new();
    private TestCluster _cluster = null!;

    public TlsClusterTests() => (_nodes, _own) = (new TestAuthority(_root), new TestAuthority(_root));

    private string[] Contacts => [.. _cluster.Nodes.Select(node => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{node.Port}"))];

    public async Task InitializeAsync()
    {
        // The cluster has formed, so nodes with valid certificates can join.
        _cluster = new TestCluster(3, _nodes.Hocon("n"));
        _cluster[0].Configure = services => services.AddSingleton(_log.AsProvider());
        _cluster[0].Hocon += "\nakkakv.log-level = information";
        await Task.WhenAll(_cluster.Nodes.Select(node => node.StartAndServeAsync()));
    }

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _nodes.Dispose();
        _own.Dispose();
        _root.Dispose();
        _foreign.Dispose();
    }

    [Fact]
    public async Task Right_certificate_should_join_and_read_and_write()
    {
        Assert.StartsWith("akka.ssl.tcp://", _cluster[0].Running.AkkaAddress, StringComparison.Ordinal);
        Assert.Equal("https", _cluster[0].Running.HttpAddress.Scheme);
        await using var client = AkkaKvClient.Connect(
            Contacts, new AkkaKvClientOptions { Timeout = Eventually.Limit, Tls = _own.Peer("client") });
        await client.PutAsync("name", "john");
        Assert.Equal("john", await client.GetValueAsync<string>("name"));

        using var handler = new SocketsHttpHandler();
        handler.SslOptions.CertificateChainPolicy =
            new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        handler.SslOptions.CertificateChainPolicy.CustomTrustStore.AddRange(PeerTls.ReadAuthorities(_root.File));
        // One request uses a host name that is not in the node's certificate.
        handler.SslOptions.RemoteCertificateValidationCallback = (_, _, _, faults) =>
            (faults & ~SslPolicyErrors.RemoteCertificateNameMismatch) == SslPolicyErrors.None;
        using var http = new HttpClient(handler);
        Assert.Contains("john", await http.GetStringAsync(new Uri(_cluster[1].Running.HttpAddress, "/kv/name")), StringComparison.Ordinal);

        var own = _own.Peer("client").Certificate;
        await using var light = AkkaKvCluster.Connect(new AkkaKvOptions
        {
            Endpoints = [_cluster[0].Running.HttpAddress.ToString()],
            Timeout = Eventually.Limit,
            Tls = new SslClientAuthenticationOptions
            {
                ClientCertificateContext = SslStreamCertificateContext.Create(own, PeerTls.IntermediatesOf(own), offline: true),
                CertificateChainPolicy = handler.SslOptions.CertificateChainPolicy,
                RemoteCertificateValidationCallback = handler.SslOptions.RemoteCertificateValidationCallback,
            },
        });
        Assert.Equal("john", await light.GetValueAsync<string>("name"));

        // HTTPS is enough for a client that has no certificate for the lanes.
        await using var anonymous = AkkaKvCluster.Connect(
            new AkkaKvOptions { Endpoints = light.Options.Endpoints, Timeout = Eventually.Limit, Tls = handler.SslOptions });
        Assert.Equal("john", await anonymous.GetValueAsync<string>("name"));

        // HTTP/2 sends the page's host name as :authority.
        using var rebound = new HttpRequestMessage(HttpMethod.Get, new Uri(_cluster[1].Running.HttpAddress, "/kv/name"))
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Headers = { Host = "evil.example" },
        };
        Assert.Equal(HttpStatusCode.MisdirectedRequest, (await http.SendAsync(rebound)).StatusCode);
        await Assert.ThrowsAsync<HttpRequestException>(
            () => new HttpClient().GetStringAsync(new Uri(_cluster[1].Running.HttpAddress, "/kv/name")));
    }

    [Fact]
    public async Task Wrong_certificate_and_none_should_be_rejected()
    {
        var refused = Refusals(_cluster[0]);
        await RefusedAsync(new AkkaKvClientOptions { Timeout = TimeSpan.FromSeconds(2), Tls = _foreign.Peer("stranger") });
        await RefusedAsync(new AkkaKvClientOptions { Timeout = TimeSpan.FromSeconds(2) });

        // A node with a certificate from another CA. Whichever end verifies first rejects the connection.
        var stranger = new TestNode("stranger", _cluster.Directory("stranger"), LoopbackPorts.Reserve(), _cluster.Nodes.Select(node => node.Port), _foreign.Hocon("stranger"));
        await using (stranger)
        {
            await stranger.StartAsync();
            var there = Refusals(stranger);
            await Eventually.CompletesAsync(Task.WhenAny(refused, there), "one of the two ends refuses the connection");
            Assert.False(stranger.Running.WhenServing.IsCompleted);
            Assert.Equal(3, Akka.Cluster.Cluster.Get(_cluster[0].Running.ActorSystem).State.Members.Count);
        }

        await using var client = AkkaKvClient.Connect(
            Contacts, new AkkaKvClientOptions { Timeout = Eventually.Limit, Tls = _own.Peer("client") });
        await client.PutAsync("after", "all");
    }

    [Fact]
    public async Task Node_should_survive_a_peer_without_tls()
    {
        // A plaintext server listens at an address that the node connects to.
        using var listener = new System.Net.Sockets.TcpListener(System.Net.IPAddress.Loopback, 0);
        listener.Start();
        var port = ((System.Net.IPEndPoint)listener.LocalEndpoint).Port;
        var node = _cluster[0].Running.ActorSystem;
        node.ActorSelection(string.Create(CultureInfo.InvariantCulture, $"akka.ssl.tcp://akkakv@127.0.0.1:{port}/user/akkakv/clients"))
            .Tell(new Identify(1));
        using (var caller = await Eventually.CompletesAsync(listener.AcceptTcpClientAsync(), "the node connects"))
        {
            await caller.GetStream().WriteAsync("HTTP/1.1 400 Bad Request\r\n\r\n"u8.ToArray());
            await Eventually.HoldsAsync(() => CoordinatedShutdown.Get(node).ShutdownReason is not null, "Akka would shut the node down");
        }

        await using var client = AkkaKvClient.Connect(
            Contacts, new AkkaKvClientOptions { Timeout = Eventually.Limit, Tls = _own.Peer("client") });
        Assert.IsType<Written>(await client.SendAsync(new Put("outlived", "it") { W = Consistency.All }));
        Assert.False(node.WhenTerminated.IsCompleted);
        await Eventually.HoldsAsync(() => _log.Lines.Any(line => line.Contains("failed on channel", StringComparison.Ordinal)), "the failure is logged");
        Assert.DoesNotContain(_log.Lines, line => line.Contains("Exiting", StringComparison.Ordinal));
        Assert.DoesNotContain(_log.Lines, line => line.Contains("failed on channel", StringComparison.Ordinal) && line.Contains('\n', StringComparison.Ordinal));
        // The node still stops normally.
        await Eventually.CompletesAsync(_cluster[0].StopAsync(), "the node stops");
        Assert.True(node.WhenTerminated.IsCompleted);
    }

    [Fact]
    public Task Garbage_on_every_port_should_leave_the_cluster_serving() => Seeded.RunOnceAsync(Environment.TickCount, async random =>
    {
        await Garbage.SendAsync(random, [.. _cluster.Nodes.SelectMany(node => new[] { node.Port, node.Running.HttpAddress.Port })]);
        await using var client = AkkaKvClient.Connect(
            Contacts, new AkkaKvClientOptions { Timeout = Eventually.Limit, Tls = _own.Peer("client") });
        Assert.IsType<Written>(await client.SendAsync(new Put("garbage", "survived") { W = Consistency.All }));
        Assert.Equal("survived", await client.GetValueAsync<string>("garbage"));
    });

    private async Task RefusedAsync(AkkaKvClientOptions options)
    {
        await using var client = AkkaKvClient.Connect(Contacts, options);
        await Assert.ThrowsAnyAsync<AkkaKvException>(() => client.PutAsync("name", "mallory"));
    }

    /// <summary>Completes when a node has rejected a connection.</summary>
    private static Task Refusals(TestNode node)
    {
        var refused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var system = node.Running.ActorSystem;
        system.EventStream.Subscribe(system.ActorOf(Props.Create(() => new RefusalWatch(refused))), typeof(LogEvent));
        return refused.Task;
    }

    private sealed class RefusalWatch : ReceiveActor
    {
        public RefusalWatch(TaskCompletionSource refused) => Receive<LogEvent>(happened =>
        {
            var text = happened.ToString();
            if (text.Contains("Rejected the TLS connection", StringComparison.Ordinal) || text.Contains("certificate", StringComparison.OrdinalIgnoreCase)) refused.TrySetResult();
        });
    }
}
