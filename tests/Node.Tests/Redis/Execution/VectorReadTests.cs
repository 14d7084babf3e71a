namespace AkkaKv.Node.Tests;

/// <summary>Reads of several strong keys on nodes with two stores, so that a vector has keys of both.</summary>
[Collection(RedisCluster.Name)]
public sealed class VectorReadTests(RedisCluster redis)
{
    private KvHttp Http => redis.Cluster.Http;

    [Fact]
    [Soak("redis")]
    public async Task Reads_should_never_see_a_later_write_of_a_connection_without_an_earlier_one()
    {
        const int Rounds = 40;
        var keys = Enumerable.Range(0, 8).Select(number => $"ordered:{number}").ToList();
        using var writer = await redis.ConnectAsync(node: 1);
        using var reader = await redis.ConnectAsync(node: 0);
        await writer.CallAsync(["MSET", .. keys.SelectMany(key => new[] { key, "0" })]);

        var writing = WriteAsync();
        while (!writing.IsCompleted)
        {
            var together = await reader.CallAsync(["MGET", .. keys]);
            AssertDescending(together.Items.ToArray());
            await reader.SendRawAsync([.. Enumerable.Reverse(keys).SelectMany(key => RespClient.Encode("GET", key))]);
            AssertDescending([.. Enumerable.Reverse(await reader.ReadAsync(keys.Count))]);
        }

        await writing;
        Assert.All((await reader.CallAsync(["MGET", .. keys])).Items.ToArray(), value => Assert.Equal(Rounds, NumberOf(value)));

        async Task WriteAsync()
        {
            for (var round = 0; round < Rounds; round++)
            {
                foreach (var key in keys) await writer.CallAsync("INCR", key);
            }
        }
    }

    [Fact]
    public async Task Values_beyond_the_size_of_one_vector_should_all_be_returned()
    {
        var keys = Enumerable.Range(0, 5).Select(number => $"large-vector:{number}").ToList();
        using var client = await redis.ConnectAsync();
        foreach (var (index, key) in keys.Index()) await client.CallAsync("SET", key, new string('x', 400_000 + index));
        int[] lengths = [.. keys.Select((_, index) => 400_000 + index)];

        Assert.Equal(lengths, (await client.CallAsync(["MGET", .. keys])).Items.ToArray().Select(value => value.Bytes.Length));
        await client.SendRawAsync([.. keys.SelectMany(key => RespClient.Encode("GET", key))]);
        Assert.Equal(lengths, (await client.ReadAsync(keys.Count)).Select(value => value.Bytes.Length));
    }

    [Fact]
    public async Task Multi_key_read_over_HTTP_should_return_what_single_reads_do()
    {
        using var client = await redis.ConnectAsync();
        await client.CallAsync("MSET", "vector:a", "1", "vector:deleted", "2");
        await client.CallAsync("DEL", "vector:deleted");
        await client.CallAsync("RPUSH", "vector:list", "x");
        await Http.PutAsync("/kv/vector-ordinary", "3");
        string[] keys = ["redis/0/vector:a", "redis/0/vector:deleted", "redis/0/vector:list", "redis/0/vector:missing", "vector-ordinary"];

        var alone = new List<string>();
        foreach (var key in keys) alone.AddRange(await ReadAsync(key));

        Assert.Equal(alone, await ReadAsync(keys));
        Assert.Contains("\"value\":\"1\"", alone[0], StringComparison.Ordinal);
    }

    private static int NumberOf(RespValue value) => int.Parse(value.Bytes.Span, System.Globalization.CultureInfo.InvariantCulture);

    /// <summary>The writer increments the keys in order, so no key is ever ahead of an earlier one.</summary>
    private static void AssertDescending(RespValue[] values) => Assert.Equal(values.Select(NumberOf).OrderDescending(), values.Select(NumberOf));

    private async Task<List<string>> ReadAsync(params string[] keys)
    {
        var response = await Http.PostAsync("/kv:get", System.Text.Json.JsonSerializer.Serialize(new { keys }));
        return [.. response.Json.GetProperty("replies").EnumerateArray().Select(reply => reply.GetRawText())];
    }
}
