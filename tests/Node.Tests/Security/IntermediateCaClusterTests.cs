using System.Net.Security;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Nodes whose CA file holds only an intermediate, as cert-manager provides when its issuer has no root.</summary>
[Soak("nodes")]
public sealed class IntermediateCaClusterTests
{
    [Fact]
    public async Task Nodes_should_form_a_cluster_and_reject_a_certificate_from_a_sibling_ca()
    {
        using var root = new TestAuthority();
        using var own = new TestAuthority(root);
        using var sibling = new TestAuthority(root);
        await using var cluster = new TestCluster(3, own.Hocon("n") + $"\nakkakv.remote.tls.authorities-file = \"{own.OwnFile}\"");
        await Task.WhenAll(cluster.Nodes.Select(node => node.StartAndServeAsync()));
        var trusted = PeerTls.ReadAuthorities(own.OwnFile);

        await using var overHttps = AkkaKvCluster.Connect(new AkkaKvOptions
        {
            Endpoints = [cluster[0].Running.HttpAddress.ToString()],
            Timeout = Eventually.Limit,
            Tls = new SslClientAuthenticationOptions { CertificateChainPolicy = TrustAnchors.PolicyOf(trusted) },
        });
        // Replication to all three nodes uses the lanes.
        Assert.IsType<Written>(await overHttps.SendAsync(new Put("name", "john") { W = Consistency.All, Timeout = Eventually.Limit }));

        string[] contacts = [$"127.0.0.1:{cluster[0].Port}"];
        await using var member = AkkaKvClient.Connect(
            contacts, new AkkaKvClientOptions { Timeout = Eventually.Limit, Tls = new PeerTls(own.Peer("member").Certificate, trusted, []) });
        Assert.IsType<Found>(await member.SendAsync(new Get("name")));

        // This client trusts the root, so only the node can be the one that refuses.
        var stranger = sibling.Peer("stranger");
        await using var outsider = AkkaKvClient.Connect(contacts, new AkkaKvClientOptions { Timeout = TimeSpan.FromSeconds(2), Tls = stranger });
        await Assert.ThrowsAnyAsync<AkkaKvException>(() => outsider.GetValueAsync<string>("name"));
        var node = cluster[0].Running.Parts.Context.Settings.Security.Remote!;
        Assert.True(stranger.Accepts(node.Certificate, out var reason), reason);
        Assert.False(node.Accepts(stranger.Certificate, out reason));
        Assert.Contains("not signed by a trusted CA", reason, StringComparison.Ordinal);
    }
}
