using System.Net;
using AkkaKv.Protocol;
using static AkkaKv.Node.Tests.TestPolicy;

namespace AkkaKv.Node.Tests;

/// <summary>How the access policy spreads through a cluster.</summary>
[Soak("nodes")]
public sealed class AccessClusterTests
{
    private static readonly (string, string) App = Basic("app");
    private static readonly (string, string) Root = Basic("root");

    [Fact]
    public async Task Minority_should_authenticate_on_its_own_and_learn_of_a_revocation_when_it_reconnects()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: "akkakv.trials.cut-links = on");
        await EnforceAsync(cluster);
        var minority = cluster[2].Http;
        Assert.Equal(HttpStatusCode.NoContent, (await cluster.Http.PutAsync("/kv/app/a?w=all&timeout=30000", "1", App)).Status);
        await PostToEachAsync("links:cut?node=n3", "links:cut?node=n3", "links:cut?node=n1,n2");

        // This user has never logged in on n3.
        Assert.Equal(HttpStatusCode.OK, (await minority.GetAsync("/kv/app/a?r=1&timeout=30000", App)).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await minority.GetAsync("/kv/other/a?r=1", App)).Status);
        Assert.Equal(HttpStatusCode.Unauthorized, (await minority.GetAsync("/kv/app/a?r=1", Basic("app", "wrong password"))).Status);
        Assert.Equal(HttpStatusCode.Unauthorized, (await minority.GetAsync("/cluster/status")).Status);

        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync("/cluster/users:revoke?name=app&prefix=app/", "", Root)).Status);
        await IsRevokedAsync(cluster[1]);
        Assert.Equal(HttpStatusCode.OK, (await minority.GetAsync("/kv/app/a?r=1&timeout=30000", App)).Status);
        await PostToEachAsync("links:restore", "links:restore", "links:restore");
        await IsRevokedAsync(cluster[2]);

        // A node that restarts alone has the policy on its disk.
        await cluster.StopAllAsync();
        await cluster[2].StartAsync();
        Assert.Equal(HttpStatusCode.Unauthorized, (await cluster[2].Http.GetAsync("/kv/app/a?r=1")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await cluster[2].Http.GetAsync("/kv/app/a?r=1", App)).Status);

        async Task PostToEachAsync(params string[] commands)
        {
            foreach (var (node, command) in cluster.Nodes.Zip(commands))
                Assert.Equal(HttpStatusCode.OK, (await node.Http.PostAsync($"/cluster/{command}", "", Root)).Status);
        }

        static Task IsRevokedAsync(TestNode node) => Eventually.HoldsAsync(
            async () => (await node.Http.GetAsync("/kv/app/a?r=1", App)).Status == HttpStatusCode.Forbidden, $"{node.Name} applies the revocation");
    }

    [Fact]
    public async Task Policy_should_change_while_partitions_move_and_edits_are_staged()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: "akkakv.cluster { expect = 3, replicas = 2 }");
        foreach (var node in cluster.Nodes) await node.Http.PostAsync("/cluster/moves:pause", "");
        foreach (var command in new[] { "plan:weight?node=n1&weight=2", "commit", "plan:rule?prefix=x&policy=last-write-wins" })
            Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync($"/cluster/{command}", "")).Status);

        await EnforceAsync(cluster);
        Assert.True(cluster[0].Running.Parts.Context.Ring!.IsMoving);
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync("/cluster/commit", "", Root)).Status);
        foreach (var node in cluster.Nodes) await node.Http.PostAsync("/cluster/moves:resume", "", Root);

        await Eventually.HoldsAsync(() => cluster.Nodes.All(node => !node.Running.Parts.Context.Ring!.IsMoving), "the moves finish");
        foreach (var node in cluster.Nodes) Assert.Equal(HttpStatusCode.Forbidden, (await node.Http.GetAsync("/kv/other/a", App)).Status);
    }

    private static async Task EnforceAsync(TestCluster cluster)
    {
        var proposer = cluster[0].Running.Parts;
        await Eventually.HoldsAsync(() => proposer.Peers.Features.AllHave(NodeFeature.ProtectedAkkaPort), "all members report their features");
        await proposer.RingChanges.ChangeAccessAsync(_ => Enforced);
        await Eventually.HoldsAsync(
            () => cluster.Nodes.All(node => node.Running.Parts.Context.Access.Mode == AccessMode.Enforced), "all members enforce the policy");
    }
}
