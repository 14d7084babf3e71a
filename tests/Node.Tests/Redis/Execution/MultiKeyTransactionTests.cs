namespace AkkaKv.Node.Tests;

[Collection(RedisCluster.Name)]
public sealed class MultiKeyTransactionTests(RedisCluster redis)
{
    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [Soak("redis")]
    public async Task Large_transaction_should_reply_to_its_last_command_as_to_its_first(int protocol)
    {
        using var client = await redis.ConnectAsync();
        await client.CallAsync("HELLO", protocol);
        await client.CallAsync("HSET", "repeated", "name", new string('v', 1_000), "state", "waiting");
        await client.CallAsync("MULTI");
        for (var command = 0; command < 3_000; command++) await client.CallAsync("HGETALL", "repeated");

        var replies = (await client.CallAsync("EXEC")).Items.ToArray().Select(reply => reply.ToString());

        Assert.Equal(Enumerable.Repeat((await client.CallAsync("HGETALL", "repeated")).ToString(), 3_000), replies);
    }

    [Fact]
    public async Task Watched_transaction_should_commit_commands_and_a_script_on_several_keys()
    {
        using var client = await redis.ConnectAsync();
        await client.CallAsync("MSET", "transfer:a", "10", "transfer:b", "0");
        await client.CallAsync("WATCH", "transfer:a", "transfer:b");
        await client.CallAsync("MULTI");
        await client.CallAsync("DECR", "transfer:a");
        await client.CallAsync("EVAL", "return redis.call('incr', 'transfer:b')", "0");

        Assert.Equal("Array [Integer 9, Integer 1]", (await client.CallAsync("EXEC")).ToString());
        Assert.Equal("Array [Bulk 9, Bulk 1]", (await client.CallAsync("MGET", "transfer:a", "transfer:b")).ToString());
    }
}
