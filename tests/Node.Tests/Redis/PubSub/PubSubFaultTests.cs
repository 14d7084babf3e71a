namespace AkkaKv.Node.Tests;

[Soak("redis")]
public sealed class PubSubFaultTests
{
    [Fact]
    public async Task Publisher_should_skip_a_stopped_node_and_one_without_a_listener()
    {
        await using var cluster = new TestCluster(3, RedisCluster.Hocon);
        var seeds = cluster.Nodes.Select(node => node.Port);
        await using var silent = new TestNode("n3", cluster[2].DataDirectory, cluster[2].Port, seeds, RedisCluster.Hocon + "akkakv.redis.port = off");
        await Task.WhenAll(cluster[0].StartAndServeAsync(), cluster[1].StartAndServeAsync(), silent.StartAndServeAsync());
        await Eventually.HoldsAsync(async () => await TestCluster.UpAsync(cluster[0]) == 3, "n1 reaches all nodes");
        await Eventually.HoldsAsync(() => cluster[1].Running.Parts.Redis.IsReachedByAll, "n2 can respond to n1");
        using var publisher = await cluster[0].ConnectRedisAsync();
        using var local = await SubscribeAsync(cluster[0]);
        using var remote = await SubscribeAsync(cluster[1]);
        Assert.Equal(2, cluster[0].Running.Parts.Redis.Brokers().Count);
        Assert.Equal("Integer 2", await publisher.TextAsync("PUBLISH", "news", "1"));

        await cluster[1].StopAsync();
        Assert.Equal("Integer 1", await publisher.TextAsync("PUBLISH", "news", "2"));
        Assert.Equal("Array [Bulk news, Integer 1]", await publisher.TextAsync("PUBSUB", "NUMSUB", "news"));

        await cluster[1].StartAndServeAsync();
        await Eventually.HoldsAsync(() => cluster[1].Running.Parts.Redis.IsReachedByAll, "n1 reaches n2 again");
        using var returned = await SubscribeAsync(cluster[1]);
        Assert.Equal("Integer 2", await publisher.TextAsync("PUBLISH", "news", "3"));
        Assert.Equal(["Bulk 1", "Bulk 2", "Bulk 3"], await PayloadsAsync(local, 3));
        Assert.Equal(["Bulk 3"], await PayloadsAsync(returned, 1));
    }

    [Fact]
    public async Task Hung_node_should_not_block_a_publisher_and_should_catch_up()
    {
        await using var cluster = await TestCluster.StartAsync(
            3, RedisCluster.Hocon + RedisCluster.LongTimeouts + "akkakv.redis.publish-wait = 100ms");
        using var publisher = await cluster[0].ConnectRedisAsync();
        using var local = await SubscribeAsync(cluster[0]);
        using var remote = await SubscribeAsync(cluster[1]);
        var (hung, released) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), new TaskCompletionSource());
        cluster[1].Running.Parts.Traffic.Loops[0].Post(_ =>
        {
            hung.SetResult();
            released.Task.Wait(Eventually.Limit);
        }, this);

        await hung.Task;
        for (var i = 0; i < 3; i++) Assert.Equal("Integer 1", await publisher.TextAsync("PUBLISH", "news", i));
        released.SetResult();

        Assert.Equal(["Bulk 0", "Bulk 1", "Bulk 2"], await PayloadsAsync(remote, 3));
        await Eventually.HoldsAsync(async () => await publisher.TextAsync("PUBLISH", "news", "x") == "Integer 2", "n2 counts again");
    }

    private static async Task<RespClient> SubscribeAsync(TestNode node)
    {
        var client = await node.ConnectRedisAsync();
        Assert.Equal("Array [Bulk subscribe, Bulk news, Integer 1]", await client.TextAsync("SUBSCRIBE", "news"));
        return client;
    }

    private static async Task<string[]> PayloadsAsync(RespClient subscriber, int count) =>
        [.. (await subscriber.ReadAsync(count)).Select(message => message.Items[2].ToString())];
}
