using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace AkkaKv.Node.Tests;

/// <summary>The listener's settings, and its life in standalone and embedded nodes.</summary>
[Soak("redis")]
public sealed class RedisHostingTests
{
    [Fact]
    public void Listener_should_be_off_by_default_and_follow_the_http_host()
    {
        Assert.Null(Settings("").Redis);

        var settings = Settings("redis { port = 6379, prefix = \"r{db}:\" }, http.host = \"0.0.0.0\", security.allow-plaintext = on");

        Assert.Equal(("0.0.0.0", 6379, "r15:"), (settings.Redis!.Host, settings.Redis.Port, settings.Redis.Prefixes[^1]));
        Assert.Contains("akkakv.redis.host is 0.0.0.0", settings.Security.OpenDoors);
        Assert.Contains("redis", ListenerExposure.Open(settings, Protocol.AccessMode.Permissive, servesHttp: false));
        Assert.DoesNotContain("redis", ListenerExposure.Open(settings, Protocol.AccessMode.Enforced, servesHttp: false));
    }

    [Theory]
    [InlineData("port = on", "must be off or a number")]
    [InlineData("port = 8080", "the same as akkakv.http.port")]
    [InlineData("port = 6379, host = \"0.0.0.0\"", "akkakv.redis.tls.enabled is off")]
    [InlineData("port = 6379, tls.enabled = on", "akkakv.redis.tls.certificate-file is empty")]
    [InlineData("prefix = \"redis/\"", "must contain {db} once")]
    [InlineData("prefix = \"redis/{db}\"", "followed by a separator")]
    [InlineData("input-bytes = 1MiB", "from 16777216")]
    public void Invalid_setting_should_be_reported(string setting, string error) =>
        Assert.Contains(error, Assert.Throws<SettingsException>(() => Settings($"redis {{ {setting} }}")).Message, StringComparison.Ordinal);

    [Fact]
    public async Task Busy_port_should_stop_the_node_with_a_clear_error()
    {
        using var holder = new TcpListener(IPAddress.Loopback, 0);
        holder.Start();
        await using var cluster = new TestCluster(1, $"{OneNode.Hocon}akkakv.redis.port = {((IPEndPoint)holder.LocalEndpoint).Port}");

        var failure = await Assert.ThrowsAsync<NodeStartException>(cluster[0].StartAsync);

        Assert.EndsWith("Choose another port (akkakv.redis.port).", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Connection_should_outlive_an_actor_system_restart_of_a_node_with_several_loops()
    {
        await using var cluster = await OneNode.StartAsync($"{RedisCluster.Hocon}akkakv {{ loops = 2, request.timeout = 60s }}");
        var node = cluster[0].Running;
        using var client = await cluster[0].ConnectRedisAsync();
        var increments = string.Concat(Enumerable.Range(0, 50).Select(key => $"INCR k{key}\r\n"));
        await client.SendRawAsync(increments);
        await client.ReadAsync(50);

        var first = node.ActorSystem;
        node.Parts.Lifecycle.ReportDowned(new NodeDowned("the test downed it", []));
        await Eventually.HoldsAsync(() => node.ActorSystem != first, "a new actor system starts");
        await client.SendRawAsync(increments);

        Assert.Equal(2, node.Parts.Traffic.Loops.Length);
        Assert.All(await client.ReadAsync(50), reply => Assert.Equal("Integer 2", reply.ToString()));
        Assert.Matches(@"akkakv_redis_commands_total\{[^}]*\} 100\b", (await cluster.Http.GetAsync("/metrics")).Text);
    }

    [Fact]
    public async Task Embedded_node_should_listen_until_its_host_stops()
    {
        using var directory = new TempDirectory();
        var address = new IPEndPoint(IPAddress.Loopback, LoopbackPorts.Reserve());
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Logging.SetMinimumLevel(LogLevel.None);
        builder.Services.AddAkkaKvNode(node =>
        {
            (node.Name, node.DataDirectory, node.Port) = ("alone", directory["data"], LoopbackPorts.Reserve());
            node.Hocon = $$"""
                {{OneNode.Hocon}}
                akkakv { redis.port = {{address.Port}}, request.timeout = 60s }
                akka.cluster.periodic-tasks-initial-delay = 10ms
                """;
        });
        using var host = builder.Build();
        await host.StartAsync();
        using var client = await RespClient.ConnectAsync(address);

        await Eventually.HoldsAsync(async () => await client.TextAsync("SET", "k", "v") == "Status OK", "the node serves");
        Assert.Equal("Bulk v", await client.TextAsync("GET", "k"));
        await host.StopAsync();

        Assert.Equal("", await client.ReadToEndAsync());
    }

    private static NodeSettings Settings(string hocon) => NodeSettings.FromHocon($"akkakv {{ node.name = n1\n{hocon} }}");
}
