namespace AkkaKv.Node.Tests;

[Collection(RedisCluster.Name)]
public sealed class MultiKeyTransactionTests(RedisCluster redis)
{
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
