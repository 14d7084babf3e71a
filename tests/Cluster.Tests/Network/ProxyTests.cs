using System.Diagnostics;
using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>The client and the CLI with a single HTTP address, on nodes that advertise an unreachable lane port.</summary>
[Soak("tools")]
public sealed class ProxyTests(ProxyTests.Nodes nodes) : IClassFixture<ProxyTests.Nodes>
{
    private const string Token = "the-token-of-this-test";

    [Fact]
    public async Task Forwarded_port_should_be_enough()
    {
        using var forward = new PortForward(nodes.Ports[1]);
        await UseClientAsync(forward.Address);
        await UseCliAsync(forward.Address);
    }

    [Fact]
    public async Task Tcp_load_balancer_should_be_enough()
    {
        using var withDeadBackend = new PortForward([LoopbackPorts.Reserve(), .. nodes.Ports]);
        await UseClientAsync(withDeadBackend.Address);
        using var withoutFirstNode = new PortForward(nodes.Ports[1..]);
        await UseCliAsync(withoutFirstNode.Address);
    }

    [ProgramTheory("nginx")]
    [InlineData("", "")]
    [InlineData("ann:pass%2Fword@", "/store")]
    public async Task Nginx_should_be_enough(string credentials, string prefix)
    {
        await using var nginx = await Nginx.StartAsync(nodes.Ports);
        await UseClientAsync($"http://{credentials}{nginx.Authority}{prefix}");
        await UseCliAsync($"http://{credentials}{nginx.Authority}{prefix}");
    }

    /// <summary>The stream never ends, so curl receives an event only if nginx neither buffers it nor holds it back to compress it.</summary>
    [ProgramTheory("nginx", "curl")]
    [InlineData("")]
    [InlineData("/store")]
    public async Task Server_sent_events_should_pass_through_nginx_immediately(string prefix)
    {
        await using var nginx = await Nginx.StartAsync(nodes.Ports);
        await using var kv = Connect(nginx.Authority);
        var key = $"{Guid.NewGuid()}";
        string[] arguments = ["-sN", "--compressed", "--noproxy", "*", "--max-time", "60", "-u", "ann:pass/word", $"http://{nginx.Authority}{prefix}/kv:watch?key={key}"];
        using var curl = Process.Start(new ProcessStartInfo(ExternalPrograms.Find("curl")!, arguments) { RedirectStandardOutput = true })!;
        await ReadUntilAsync("event: caught-up");
        await kv.PutAsync(key, "john");
        await ReadUntilAsync("\"value\":\"john\"");
        curl.Kill();

        async Task ReadUntilAsync(string text)
        {
            while (await curl.StandardOutput.ReadLineAsync() is { } line)
            {
                if (line.Contains(text, StringComparison.Ordinal)) return;
            }

            Assert.Fail($"curl did not print {text}");
        }
    }

    [ProgramFact("nginx")]
    public async Task Rejection_by_the_proxy_should_name_its_cause()
    {
        await using var nginx = await Nginx.StartAsync(nodes.Ports);
        var run = await CliRun.Of("get", "a", "-s", $"http://ann:wrong@{nginx.Authority}/store");
        Assert.Contains("valid user name and password", run.Error, StringComparison.Ordinal);
        await using var kv = Connect(nginx.Authority);
        var error = await Assert.ThrowsAsync<AkkaKvException>(() => kv.PutAsync("large", new byte[1024 * 1024]));
        Assert.Contains("client_max_body_size", error.Message, StringComparison.Ordinal);
    }

    private static IAkkaKvClient Connect(string address) =>
        AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [address], Timeout = TimeSpan.FromMinutes(1) });

    private static async Task UseClientAsync(string address)
    {
        await using var kv = Connect(address);
        var (key, value) = ($"{Guid.NewGuid()}", new string('x', 300_000));
        await using var changes = kv.WatchAsync<string>(key).GetAsyncEnumerator();
        Assert.True(await changes.MoveNextAsync());
        await kv.PutAsync(key, value);
        Assert.True(await changes.MoveNextAsync().AsTask().WaitAsync(TimeSpan.FromMinutes(1)));
        Assert.Equal(value, changes.Current.Value);
        Assert.Equal(value, await kv.GetValueAsync<string>(key));
        var sums = await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => kv.AddAsync($"strong/{key}", 1)));
        Assert.Equal(Enumerable.Range(1, 20).Select(sum => (long)sum), sums.Order());
    }

    private static async Task UseCliAsync(string address)
    {
        await RunAsync("put name john");
        Assert.Contains("john", await RunAsync("get name"), StringComparison.Ordinal);
        await RunAsync("lock strong/lock", "--", "dotnet", "--list-sdks");
        await RunAsync("status");
        await RunAsync("cluster rule staged/ strong");
        for (var run = 0; run < 3; run++) Assert.Contains("staged/", await RunAsync("cluster plan"), StringComparison.Ordinal);
        await RunAsync("cluster clear");

        async Task<string> RunAsync(string command, params string[] rest)
        {
            var run = await CliRun.Of([.. command.Split(' '), "-s", address, "--token", Token, "--timeout", "1m", .. rest]);
            Assert.True(run.ExitCode == ExitCode.Success, $"{command}: {run.Error}");
            return run.Text;
        }
    }

    public sealed class Nodes : IAsyncLifetime
    {
        private ProcessCluster? _cluster;

        internal int[] Ports => [.. Enumerable.Range(0, 3).Select(node => _cluster!.AddressOf(node).Port)];

        public async Task InitializeAsync() => _cluster = await ProcessCluster.StartAsync($"""
            akkakv.cluster.consistency.strong = ["strong/"]
            akkakv.lanes.public-port = {LoopbackPorts.Reserve()}
            akkakv.http.admin-token = {Token}
            akkakv.security.allow-anonymous = on
            """);

        public async Task DisposeAsync() => await _cluster!.DisposeAsync();
    }
}
