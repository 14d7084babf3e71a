using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Collection(SharedCluster.Name)]
public sealed class SynchronousClientTests(SharedCluster shared)
{
    [Fact]
    public async Task Embedded_client_should_complete_a_request_on_the_blocked_thread()
    {
        await using var client = new NodeClient(shared.Cluster[0].Running.Parts);

        Assert.True(await SynchronousCall.Run(() => StaysOnThreadAsync(client), Eventually.Limit));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Blocking_https_request_should_verify_the_certificate()
    {
        using var authority = new TestAuthority();
        await using var cluster = new TestCluster(1, OneNode.Hocon + authority.Hocon("n"));
        await cluster[0].StartAndServeAsync();
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.AddRange(PeerTls.ReadAuthorities(authority.File));
        string[] endpoints = [cluster.Http.Address.ToString()];
        using var trusting = new HttpTransport(
            new AkkaKvOptions { Endpoints = endpoints, Tls = new SslClientAuthenticationOptions { CertificateChainPolicy = policy } });
        using var untrusting = new HttpTransport(new AkkaKvOptions { Endpoints = endpoints });

        var probe = trusting.ProbeAsync(trusting.Addresses[0], blocks: true);

        Assert.True(probe.IsCompleted);
        Assert.NotEqual(Guid.Empty, (await probe).ClusterId);
        var error = await Assert.ThrowsAsync<IOException>(() => untrusting.ProbeAsync(untrusting.Addresses[0], blocks: true));
        Assert.Contains("certificate", error.Message, StringComparison.Ordinal);
    }

    private static async Task<bool> StaysOnThreadAsync(NodeClient client)
    {
        var thread = Environment.CurrentManagedThreadId;
        Assert.IsType<NotFound>(await client.SendAsync(new Get("synchronous/missing")).ConfigureAwait(false));
        return Environment.CurrentManagedThreadId == thread;
    }
}
