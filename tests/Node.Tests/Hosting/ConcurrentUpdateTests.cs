namespace AkkaKv.Node.Tests;

[Collection(SharedCluster.Name)]
public sealed class ConcurrentUpdateTests(SharedCluster shared)
{
    [Theory]
    [InlineData(2_000)]
    [InlineData(20_000)]
    public async Task Concurrent_updates_of_one_key_should_each_apply_once_in_call_order(int count)
    {
        var key = $"concurrent-updates/{count}";
        await using var kv = AkkaKvCluster.Connect(
            new AkkaKvOptions { Endpoints = [shared.Http.Address.ToString()], Timeout = Eventually.Limit });

        var results = await Task.WhenAll(Enumerable.Range(0, count).Select(_ => kv.UpdateAsync<int>(key, value => value + 1, Math.Max)));

        Assert.Equal(Enumerable.Range(1, count), results);
        Assert.Equal(count, await kv.GetValueAsync<int>(key) ?? 0);
    }
}
