using System.Net;
using Akka.Actor;

namespace AkkaKv.Node.Tests;

/// <summary>A node whose keys are spread over several event loops.</summary>
[Trait("Category", "Slow")]
public sealed class SeveralLoopsTests
{
    [Theory]
    [InlineData(2, 8, 1)]
    [InlineData(7, 8, 1)]
    [InlineData(12, 8, 2)]
    [InlineData(31, 8, 4)]
    [InlineData(32, 8, 8)]
    [InlineData(256, 8, 8)]
    [InlineData(32, 2, 2)]
    public void Automatic_count_should_follow_the_cpus_and_the_memory(int cpus, int storeLimit, int loops) =>
        Assert.Equal(loops, LoopSettings.Automatic(cpus, storeLimit));

    [Fact]
    public async Task Keys_of_all_loops_should_be_written_and_read_at_nodes_with_different_loop_counts()
    {
        await using var cluster = new TestCluster(hocon: RedisCluster.LongTimeouts);
        foreach (var (node, loops) in cluster.Nodes.Zip([2, 4, 1])) node.Hocon += $"\nakkakv.loops = {loops}";
        await cluster.StartAllAsync();
        var system = cluster[0].Running.ActorSystem;
        Assert.NotEqual(await DispatcherAsync("/user/akkakv/store-0"), await DispatcherAsync("/user/akkakv/store-1"));
        Assert.Equal(await DispatcherAsync("/user/akkakv/store-1"), await DispatcherAsync("/user/akkakv/coordinator-2"));
        Assert.Equal(await DispatcherAsync("/user/akkakv/store-1"), await DispatcherAsync("/user/akkakv/router-1"));
        Assert.Equal(await DispatcherAsync("/user/akkakv/store-1"), await DispatcherAsync("/user/akkakv/lane-*/loop-1"));

        var keys = Enumerable.Range(0, 60).Select(number => $"/kv/key-{number}").ToList();
        var written = await Task.WhenAll(keys.Select((key, place) => cluster[place % 3].Http.PutAsync(key, key)));
        Assert.All(written, put => Assert.Equal(HttpStatusCode.NoContent, put.Status));
        var read = await Task.WhenAll(keys.Select((key, place) => cluster[(place + 1) % 3].Http.GetAsync(key)));
        Assert.Equal(keys, read.Select(get => get.Json.GetProperty("value").GetString()));

        async Task<string> DispatcherAsync(string path) =>
            ((ActorCell)((ActorRefWithCell)await system.ActorSelection(path).ResolveOne(Eventually.Limit)).Underlying).Dispatcher.Id;
    }
}
