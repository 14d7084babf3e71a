namespace AkkaKv.Node.Tests;

public sealed class HttpLargeReadTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Node_should_answer_a_burst_of_reads_that_exceeds_its_window()
    {
        const int Keys = 2, Reads = 48;
        await using var cluster = await TestCluster.StartAsync(3, RedisCluster.LongTimeouts + "akkakv { memory = 512MiB, loops = 4 }");
        var values = Enumerable.Range(0, Keys).Select(key => new string((char)('a' + key), 500_000)).ToArray();
        for (var key = 0; key < Keys; key++) await cluster.Http.PutAsync($"/kv/{key}", values[key]);

        var responses = await Task.WhenAll(Enumerable.Range(0, Reads).Select(read => cluster.Http.GetAsync($"/kv/{read % Keys}")));

        Assert.All(responses, (response, read) => Assert.Equal(values[read % Keys], response.Json.GetProperty("value").GetString()));
    }
}
