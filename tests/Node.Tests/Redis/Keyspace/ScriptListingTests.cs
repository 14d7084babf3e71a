using static AkkaKv.Node.Tests.KeyspaceClient;

namespace AkkaKv.Node.Tests;

[Collection(RedisCluster.Name)]
public sealed class ScriptListingTests(RedisCluster redis)
{
    private const int Database = 13;

    private const string DeleteByScan = """
        local cursor, count = '0', 0
        repeat
            local step = redis.call('scan', cursor, 'match', 'cache:*', 'count', 10)
            cursor = step[1]
            if #step[2] > 0 then count = count + redis.call('del', unpack(step[2])) end
        until cursor == '0'
        return count
        """;

    private const string DeleteFromStart = """
        local count = 0
        while true do
            local keys = redis.call('scan', 0, 'match', 'cache:*', 'count', 10)[2]
            if #keys == 0 then return count end
            count = count + redis.call('del', unpack(keys))
        end
        """;

    [Theory]
    [InlineData(DeleteByScan, 1_200)]
    [InlineData(DeleteFromStart, 40)]
    [InlineData("return redis.call('del', unpack(redis.call('keys', 'cache:*')))", 40)]
    [Soak("redis")]
    public async Task Script_should_clear_a_prefix(string script, int count)
    {
        using var client = await redis.Cluster[0].OpenEmptyAsync(Database);
        await client.SetAllAsync([.. Names("cache:", count), "other"]);

        Assert.Equal($"Integer {count}", (await client.CallAsync("EVAL", script, "0")).ToString());
        Assert.Equal("Array [Bulk other]", (await client.CallAsync("KEYS", "*")).ToString());
    }

    [Theory]
    [InlineData("redis.call('keys', 'k*')")]
    [InlineData("redis.call('scan', 0, 'match', 'k*')[2]")]
    public async Task Listing_should_show_the_writes_of_its_script_which_take_effect_once(string listing)
    {
        using var client = await redis.Cluster[0].OpenEmptyAsync(Database);
        await client.SetAllAsync("k1", "k2", "k3");
        var script = $"redis.call('del', 'k1') redis.call('mset', 'k2', 1, 'k4', 1) redis.call('incr', 'runs') return {listing}";

        Assert.Equal("Array [Bulk k2, Bulk k3, Bulk k4]", (await client.CallAsync("EVAL", script, "0")).ToString());
        Assert.Equal("Bulk 1", (await client.CallAsync("GET", "runs")).ToString());
    }

    [Fact]
    public async Task Cursor_from_a_script_should_continue_outside_it_and_on_another_node()
    {
        using var other = await redis.Cluster[1].OpenEmptyAsync(Database);
        await other.SetAllAsync("a", "b", "c");
        using var client = await redis.ConnectAsync();

        var cursor = await client.CallAsync("EVAL", $"redis.call('select', {Database}) return redis.call('scan', 0, 'count', 2)[1]", "0");

        Assert.Equal("Array [Bulk 0, Array [Bulk c]]", (await other.CallAsync("SCAN", cursor.Bytes.ToArray())).ToString());
    }
}
