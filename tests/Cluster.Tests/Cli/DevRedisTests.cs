using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using AkkaKv.Node;
using AkkaKv.Testing;

namespace AkkaKv.Cli.Tests;

public sealed class DevRedisTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    /// <summary>Two ports for Redis, two for HTTP, two for Akka, and two spare ones.</summary>
    private readonly int _first = LoopbackPorts.Reserve(8);

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void New_cluster_should_prefer_the_standard_port() => Assert.Equal(6379, DevRedis.Choose(NewPlan(), option: null).FirstPort);

    [Fact]
    public void Listener_should_stay_on_loopback_and_be_remembered()
    {
        var first = Start($"{_first}", "akkakv.http.host = localhost");

        Assert.Equal([$"127.0.0.1:{_first}", $"127.0.0.1:{_first + 1}"], first);
        Assert.Equal(first, Start(option: null));
        Assert.Equal(["off", "off"], Start("off"));
        Assert.Equal(["off", "off"], Start(option: null));
    }

    [Fact]
    public void Cluster_from_an_earlier_release_should_keep_the_listener_off()
    {
        foreach (var node in NewPlan().Nodes) Directory.CreateDirectory(node.DataDirectory);

        Assert.Equal(["off", "off"], Start(option: null));
        Assert.Empty(Directory.GetFiles(_folder.Path));
    }

    [Fact]
    public void Busy_ports_and_the_other_ports_of_the_cluster_should_be_skipped()
    {
        using var taken = new TcpListener(IPAddress.Loopback, _first);
        taken.Start();

        Assert.Equal([$"127.0.0.1:{_first + 1}", $"127.0.0.1:{_first + 6}"], Start($"{_first}"));
    }

    [Fact]
    public void Ready_event_should_have_the_addresses_and_the_command()
    {
        var plan = NewPlan() with { Redis = DevRedis.Choose(NewPlan(), $"{_first}") };
        DevPreflight.Run(plan);
        using var output = new MemoryStream();
        using var stop = new StopSignals();
        var report = new JsonDevReport(new Terminal { Input = Stream.Null, Output = output, Error = TextWriter.Null, Stop = stop });

        report.Ready(plan, [.. plan.Nodes.Select(node => new StoppedNode(node))]);

        var ready = JsonElement.Parse(output.ToArray());
        Assert.Equal($"redis-cli -p {_first}", ready.GetProperty("redisCli").GetString());
        Assert.Equal($"redis://127.0.0.1:{_first + 1}", ready.GetProperty("nodes")[1].GetProperty("redis").GetString());
    }

    [Theory]
    [InlineData("--redis-port must be off or a port", "--redis-port", "0")]
    [InlineData("--redis-port must be off or a port", "--redis-port", "65536")]
    [InlineData("Use --redis-port instead.", "--redis-port", "off", "--set", "akkakv.redis.port=0")]
    public async Task Dev_should_reject_an_invalid_choice(string error, params string[] options)
    {
        var run = await CliRun.Of(
            ["dev", "--nodes", "1", "--data", _folder.Path, "--http-port", $"{_first}", "--remote-port", $"{_first + 1}", .. options]);

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains(error, run.Error, StringComparison.Ordinal);
    }

    private DevPlan NewPlan() => DevPlan.Create(_folder.Path, 2, _first + 2, _first + 4);

    /// <summary>Prepares the nodes as <c>dev</c> does, and returns the address in each node's settings.</summary>
    private List<string> Start(string? option, params string[] settings)
    {
        var plan = NewPlan() with { Redis = DevRedis.Choose(NewPlan(), option), Settings = settings };
        DevPreflight.Run(plan);
        foreach (var node in plan.Nodes) Directory.CreateDirectory(node.DataDirectory);
        return [.. plan.Nodes.Select(node => NodeSettings.FromFile(node.ConfigPath).RedisAddress is { } redis ? $"{redis.Host}:{redis.Port}" : "off")];
    }

    private sealed class StoppedNode(NodePlan plan) : LocalNode(plan)
    {
        public override int ProcessId => 0;

        public override Task<NodeEnd> Ended => Task.FromResult(NodeEnd.Left);

        public override Task StopAsync() => Ended;
    }
}
