using System.Globalization;
using System.Net.Sockets;
using System.Text;

namespace AkkaKv.Cluster.Tests;

/// <summary>The <c>INFO</c> fields that redis_exporter and queue dashboards read. The node has no other clients, so counts are exact.</summary>
[Soak("redis")]
public sealed class RedisInfoTests : IAsyncLifetime
{
    private InProcessCluster _cluster = null!;

    public async Task InitializeAsync() => _cluster = await InProcessCluster.StartAsync(1, RedisNodes.Hocon);

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Info_should_count_keys_commands_lookups_and_bytes()
    {
        var elements = string.Join(' ', Enumerable.Repeat(new string('x', 100), 200));
        string[] commands =
            ["SET a 1", "SET b 1 EX 1000", $"RPUSH paged {elements}", "GET a", "GET missing", "GET", "INCR paged", "LINDEX paged 100"];
        var replyBytes = 0;
        foreach (var command in commands) replyBytes += (await CallAsync(command)).Length;
        await CallAsync("SELECT 3\r\nSADD set member");

        var info = await InfoAsync("all");

        Assert.Matches(@"^keys=3,expires=1,avg_ttl=\d{6,7}$", info["db0"]);
        Assert.Equal("keys=1,expires=0,avg_ttl=0", info["db3"]);
        Assert.DoesNotContain("db1", info.Keys);
        Assert.Matches(@"^calls=2,usec=\d+,usec_per_call=\d+\.\d\d,rejected_calls=1,failed_calls=0$", info["cmdstat_get"]);
        Assert.Matches("^calls=1,.*,rejected_calls=0,failed_calls=1$", info["cmdstat_incr"]);
        Assert.InRange(Number("total_net_input_bytes"), elements.Length, elements.Length + 300);
        Assert.InRange(Number("total_net_output_bytes"), replyBytes, replyBytes + 100);
        Assert.InRange(Number("used_memory"), 1, Number("used_memory_peak"));
        Assert.DoesNotContain("cmdstat_get", (await InfoAsync("default")).Keys);
        Assert.Equal((2, 1), (Number("keyspace_hits"), Number("keyspace_misses")));

        long Number(string name) => long.Parse(info[name], CultureInfo.InvariantCulture);
    }

    [Fact]
    public async Task Info_should_count_a_blocked_client_until_it_is_served()
    {
        var pop = CallAsync("BLPOP queue 0");
        await Eventually.HoldsAsync(async () => (await InfoAsync("clients"))["blocked_clients"] == "1", "the client is blocked");

        await CallAsync("RPUSH queue job");

        Assert.StartsWith("*2\r\n$5\r\nqueue\r\n$3\r\njob\r\n", await pop, StringComparison.Ordinal);
        Assert.Equal("0", (await InfoAsync("clients"))["blocked_clients"]);
    }

    private async Task<Dictionary<string, string>> InfoAsync(string section) =>
        (await CallAsync($"INFO {section}")).Split("\r\n").Select(line => line.Split(':', 2)).Where(field => field.Length == 2)
            .ToDictionary(field => field[0], field => field[1]);

    /// <summary>Uses a plain socket, because client libraries send commands of their own.</summary>
    private async Task<string> CallAsync(string command)
    {
        using var client = new TcpClient();
        await client.ConnectAsync("127.0.0.1", _cluster.RedisPortOf(0));
        using var reader = new StreamReader(client.GetStream());
        await reader.BaseStream.WriteAsync(Encoding.ASCII.GetBytes($"{command}\r\nQUIT\r\n"));
        return await Eventually.CompletesAsync(reader.ReadToEndAsync(), "the node replied and closed the connection");
    }
}
