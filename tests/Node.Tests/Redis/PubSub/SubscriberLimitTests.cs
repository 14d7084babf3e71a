using AkkaKv.Protocol;
using static AkkaKv.Node.Tests.TestPolicy;

namespace AkkaKv.Node.Tests;

[Soak("redis")]
public sealed class SubscriberLimitTests
{
    [Fact]
    public async Task Subscriber_that_does_not_read_should_be_disconnected_without_affecting_others()
    {
        await using var cluster = await TestCluster.StartAsync(1, OneNode.Hocon + RedisCluster.Hocon + "akkakv.redis.output-bytes = 4194304");
        using var publisher = await cluster[0].ConnectRedisAsync();
        using var slow = await cluster[0].ConnectRedisAsync();
        using var fast = await cluster[0].ConnectRedisAsync();
        await slow.CallAsync("SUBSCRIBE", "feed");
        await fast.CallAsync("SUBSCRIBE", "feed");

        var receivers = 2L;
        for (var sent = 0; receivers == 2 && sent < 1_000; sent++)
        {
            receivers = (await publisher.CallAsync("PUBLISH", "feed", new byte[100_000])).Number;
            Assert.Equal(100_000, (await fast.ReadAsync()).Items[2].Bytes.Length);
        }

        Assert.Equal(1, receivers);
        Assert.Equal("Array [Bulk pong, Bulk ]", await fast.TextAsync("PING"));
    }

    [Fact]
    public async Task Message_should_reach_all_subscribers_even_if_its_copies_exceed_the_output_limit()
    {
        await using var cluster = await OneNode.StartAsync(RedisCluster.Hocon + "akkakv { loops = 4, redis.output-bytes = 8388608 }");
        using var publisher = await cluster[0].ConnectRedisAsync();
        List<RespClient> subscribers = [];
        for (var i = 0; i < 200; i++)
        {
            subscribers.Add(await cluster[0].ConnectRedisAsync());
            await subscribers[i].CallAsync("SUBSCRIBE", "wide");
        }

        // Each copy fits into the buffers of its socket.
        Assert.Equal("Integer 200", await publisher.TextAsync("PUBLISH", "wide", new byte[50_000]));

        foreach (var subscriber in subscribers)
        {
            Assert.Equal(50_000, (await subscriber.ReadAsync()).Items[2].Bytes.Length);
            subscriber.Dispose();
        }
    }

    [Fact]
    public async Task Channels_should_need_rights_under_the_channel_prefix_until_they_are_revoked()
    {
        await using var cluster = await TestCluster.StartAsync(1, OneNode.Hocon + RedisCluster.Hocon);
        var policy = Enforced.User("data").Grant("data", AccessRight.Write, "redis/0/").User("reader");
        await cluster[0].EnforceAsync(policy.Grant("reader", AccessRight.Read, "redis/channels/news."));
        using var root = await cluster[0].LogInAsync("root");
        using var data = await cluster[0].LogInAsync("data");
        using var reader = await cluster[0].LogInAsync("reader");

        Assert.StartsWith("Error NOPERM", await data.TextAsync("SUBSCRIBE", "news.a"));
        Assert.StartsWith("Error NOPERM", await reader.TextAsync("PUBLISH", "news.a", "x"));
        Assert.StartsWith("Error NOPERM", await reader.TextAsync("PSUBSCRIBE", "news*"));
        Assert.StartsWith("Error NOPERM", await reader.TextAsync("PUBSUB", "NUMSUB", "private"));
        Assert.StartsWith("Array [Bulk subscribe", await data.TextAsync("SUBSCRIBE", "__Booksleeve_MasterChanged"));
        Assert.Equal("Integer 0", await root.TextAsync("PUBLISH", "__Booksleeve_MasterChanged", "x"));
        Assert.Equal("Array [Bulk pong, Bulk ]", await data.TextAsync("PING"));
        Assert.Equal("Array []", await reader.TextAsync("PUBSUB", "CHANNELS"));

        await reader.CallAsync("PSUBSCRIBE", "news.*");
        Assert.Equal("Integer 1", await root.TextAsync("PUBLISH", "news.a", "allowed"));
        await cluster[0].EnforceAsync(policy.Grant("reader", AccessRight.Read, "redis/0/"));
        Assert.Equal("Integer 0", await root.TextAsync("PUBLISH", "news.a", "secret"));
        Assert.Equal("Bulk allowed", (await reader.ReadAsync()).Items[3].ToString());
        Assert.Matches("^-NOPERM [^\n]*\n$", await reader.ReadToEndAsync());
    }
}
