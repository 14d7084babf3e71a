namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class UpdateOutageTests
{
    [Fact]
    public async Task Mergeable_updates_should_count_exactly_while_two_of_five_nodes_fail()
    {
        const int rounds = 20;
        await using var cluster = await TestCluster.StartAsync(nodes: 5, "akkakv.cluster.expect = 5");
        await cluster.Http.PutUntilWrittenAsync("/kv/ready?w=all&strict=true", "1");
        await using var kv = AkkaKvCluster.Connect(
            new AkkaKvOptions { Endpoints = [cluster.Nodes[0].Http.Address.ToString()], Timeout = Eventually.Limit });
        var keys = Enumerable.Range(0, 50).Select(number => $"likes/{number}").ToList();

        await IncrementAllAsync();
        await Task.WhenAll(IncrementAllAsync(), cluster.Nodes[3].DieAsync(), cluster.Nodes[4].DieAsync());
        await Eventually.HoldsAsync(async () => await TestCluster.UpAsync(cluster.Nodes[0]) == 3, "two nodes are reported as down");
        await IncrementAllAsync();

        var entries = await Task.WhenAll(keys.Select(key => kv.GetEntryAsync<int>(key)));
        Assert.All(entries, entry => Assert.Equal(3 * rounds, entry.Siblings.Max()));
        Assert.Contains(entries, entry => entry.IsSloppy);

        Task IncrementAllAsync() => Task.WhenAll(keys.Select(async key =>
        {
            for (var round = 0; round < rounds; round++) await kv.UpdateAsync<int>(key, likes => likes + 1, Math.Max);
        }));
    }
}
