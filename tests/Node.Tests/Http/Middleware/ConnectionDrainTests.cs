using System.Net;
using System.Security.Cryptography.X509Certificates;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class ConnectionDrainTests
{
    [Theory]
    [InlineData("1.1")]
    [InlineData("2.0")]
    public async Task Draining_node_should_serve_each_request_and_then_close_its_connection(string version)
    {
        using var authority = new TestAuthority();
        await using var cluster = new TestCluster(1, OneNode.Hocon + authority.Hocon("n"));
        await cluster[0].StartAndServeAsync();
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.AddRange(PeerTls.ReadAuthorities(authority.File));
        var connections = 0;
        using var handler = new SocketsHttpHandler { SslOptions = { CertificateChainPolicy = policy }, ConnectCallback = ConnectAsync };
        using var http = new HttpClient(handler)
        {
            DefaultRequestVersion = Version.Parse(version),
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        await PutAsync("/kv/a");
        await PutAsync("/kv/a");
        Assert.Equal(1, connections);

        cluster[0].Running.Parts.Lifecycle.BeginDrain();
        await PutAsync("/kv/a");
        await PutAsync("/kv?key=a");
        await PutAsync("/kv/a");

        Assert.Equal(3, connections);

        ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
        {
            Interlocked.Increment(ref connections);
            return SocketConnector.ConnectHttpAsync(context, cancellation);
        }

        async Task PutAsync(string target)
        {
            using var value = new StringContent("value");
            using var response = await http.PutAsync(new Uri(cluster.Http.Address, target), value);
            Assert.Equal(HttpStatusCode.NoContent, response.StatusCode);
        }
    }
}
