using System.Net;

namespace AkkaKv.Node.Tests;

/// <summary>Real nodes replace members that stay down, without an operator.</summary>
[Soak("nodes")]
public sealed class SelfHealingTests
{
    private const string Settings =
        """
        akkakv.cluster { expect = 5, partitions = 16, consistency.strong = ["strong."], replace-after = 5s }
        akkakv.repair-jobs { enabled = on, purges = on, step-interval = 100ms }
        """;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);

    [Fact]
    public async Task Five_nodes_should_keep_every_write_through_two_consecutive_losses_and_purge_again()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 5, Settings);
        var survivors = cluster.Nodes.Skip(2).ToList();
        var http = survivors[0].Http;
        Assert.Equal(HttpStatusCode.NoContent, (await http.PutAsync("/kv/deleted", "value")).Status);

        var losses = LoseTwoAsync(cluster, survivors);
        var acknowledged = await Task.WhenAll(WriteAsync(survivors[0], "strong.", losses), WriteAsync(survivors[1], "ordinary.", losses));
        await losses;

        Assert.All(acknowledged, Assert.NotEmpty);
        foreach (var path in acknowledged.SelectMany(paths => paths))
            Assert.Equal(path, (await survivors[2].Http.GetAsync(path)).Json.GetProperty("value").GetString());
        Assert.Equal(HttpStatusCode.NoContent, (await http.DeleteAsync("/kv/deleted")).Status);
        var rowKey = RowKey.Of("deleted"u8);
        var partition = survivors[0].Running.Parts.Context.Ring!.PartitionOf(RowKey.TokenOf(rowKey));
        await Eventually.HoldsAsync(Limit, async () =>
        {
            await http.PostAsync($"/cluster/repair:start?partition={partition}", "");
            return survivors.SelectMany(node => node.Running.Parts.Disk.Stores).All(store => store.Get(rowKey) is null);
        }, "the tombstone is purged");
    }

    private static async Task LoseTwoAsync(TestCluster cluster, List<TestNode> survivors)
    {
        foreach (var victim in cluster.Nodes.Except(survivors))
        {
            var lost = victim.Running.Parts.Context.Self;
            await victim.DieAsync();
            await Eventually.HoldsAsync(
                Limit,
                () => survivors.TrueForAll(node => node.Running.Parts.Context.Ring is { IsMoving: false } ring && ring.MemberOf(lost) is null),
                $"the replicas of {victim.Name} are rebuilt");
        }
    }

    private static async Task<List<string>> WriteAsync(TestNode node, string prefix, Task until)
    {
        List<string> acknowledged = [];
        for (var number = 0; !until.IsCompleted; number++)
        {
            var path = $"/kv/{prefix}{number}";
            if ((await node.Http.PutAsync(path, path)).Status == HttpStatusCode.NoContent) acknowledged.Add(path);
        }

        return acknowledged;
    }
}
