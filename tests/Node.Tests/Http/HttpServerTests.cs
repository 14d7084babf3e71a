using System.Net;
using System.Security.Cryptography.X509Certificates;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class HttpServerTests
{
    [Fact]
    public async Task Long_value_in_the_query_should_be_taken_over_both_versions_of_http()
    {
        using var authority = new TestAuthority();
        await using var cluster = new TestCluster(1, OneNode.Hocon + authority.Hocon("n"));
        await cluster[0].StartAndServeAsync();
        using var handler = new SocketsHttpHandler();
        handler.SslOptions.CertificateChainPolicy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        handler.SslOptions.CertificateChainPolicy.CustomTrustStore.AddRange(PeerTls.ReadAuthorities(authority.File));
        using var http = new HttpClient(handler);
        foreach (var version in new[] { HttpVersion.Version11, HttpVersion.Version20 })
        {
            using var put = new HttpRequestMessage(HttpMethod.Put, new Uri(cluster[0].Running.HttpAddress, "/kv/long?value=" + new string('x', 120_000)))
            {
                Version = version,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            };
            using var response = await http.SendAsync(put);
            Assert.Equal((version, HttpStatusCode.NoContent), (response.Version, response.StatusCode));
        }
    }
}
