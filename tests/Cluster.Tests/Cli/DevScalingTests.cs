using System.Net;
using System.Net.Http.Headers;
using Akka.Configuration;

namespace AkkaKv.Cli.Tests;

/// <summary>A local cluster that scales with its load.</summary>
public sealed class DevScalingTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("3")]
    [InlineData("6..3")]
    [InlineData("0..3")]
    [InlineData("3..33")]
    [InlineData("3..x")]
    [InlineData("-1..3")]
    public async Task Invalid_range_should_be_rejected(string range)
    {
        var run = await CliRun.Of("dev", "--autoscale", range, "--data", _folder.Path);
        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains("MIN..MAX", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Number_of_nodes_should_not_be_given_twice()
    {
        var run = await CliRun.Of("dev", "--autoscale", "3..5", "--nodes", "4", "--data", _folder.Path);
        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains("cannot be combined", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Named_directory_should_not_be_temporary()
    {
        var run = await CliRun.Of("dev", "--temporary", "--data", _folder.Path);
        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains("never deleted", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Nodes_should_be_configured_with_the_listener_and_the_permanent_seed_nodes()
    {
        var plan = DevPlan.Create(_folder.Path, 3, 8081, 4053, new DevScaling(2, 5, new Uri("http://127.0.0.1:9"), "token")) with
        {
            Settings = ["akkakv.autoscale.most = 4"],
        };
        Assert.Equal(["n1", "n2"], plan.Nodes.Select(node => node.Name));
        var config = ConfigurationFactory.ParseString(plan.ConfigOf(plan.NodeAt(4))).GetConfig("akkakv");
        Assert.Equal(("n5", 8085, 4057), (config.GetString("node.name"), config.GetInt("http.port"), config.GetInt("remote.port")));
        Assert.Equal(["127.0.0.1:4053", "127.0.0.1:4054"], config.GetStringList("cluster.seed-nodes"));
        Assert.Equal((2, 2), (config.GetInt("cluster.expect"), config.GetInt("cluster.replicas")));
        Assert.Equal(("on", 2, 4), (config.GetString("autoscale.mode"), config.GetInt("autoscale.least"), config.GetInt("autoscale.most")));
        Assert.Equal(("http://127.0.0.1:9/", "token"), (config.GetString("autoscale.local.url"), config.GetString("autoscale.local.token")));
    }

    [Fact]
    public void Nodes_added_in_a_previous_run_should_be_restarted()
    {
        for (var node = 1; node <= 4; node++) Directory.CreateDirectory(_folder[Path.Combine($"n{node}", "data")]);
        var plan = DevPlan.Create(_folder.Path, 3, 8081, 4053, new DevScaling(3, 5, new Uri("http://127.0.0.1:9"), "token"));
        Assert.Equal(4, plan.Nodes.Count);
        plan.Nodes[3].MoveDataAside();
        Assert.True(Directory.Exists(_folder[Path.Combine("n4", "data-left-1")]));
        Assert.Equal(3, plan.CountNodesOnDisk());
    }

    [Fact]
    public void Nodes_beyond_the_configured_maximum_should_be_restarted()
    {
        for (var node = 1; node <= 5; node++) Directory.CreateDirectory(_folder[Path.Combine($"n{node}", "data")]);
        var plan = DevPlan.Create(_folder.Path, null, 8081, 4053, new DevScaling(3, 4, new Uri("http://127.0.0.1:9"), "token"));
        Assert.Equal(5, plan.Nodes.Count);
        Assert.Equal(["5%", "2.5%"], [MemoryOf(0), MemoryOf(9)]);

        string MemoryOf(int index) => ConfigurationFactory.ParseString(plan.ConfigOf(plan.NodeAt(index))).GetString("akkakv.memory");
    }

    [Theory]
    [InlineData(8081, 4053, DevPlan.NodesLimit)]
    [InlineData(8081, 8091, 10)]
    [InlineData(65530, 4053, 6)]
    public void Capacity_should_keep_the_ports_valid_and_apart(int httpPort, int remotePort, int capacity) =>
        Assert.Equal(capacity, DevPlan.Create(_folder.Path, 3, httpPort, remotePort).Capacity);

    [Fact]
    public async Task Listener_should_require_the_token_and_follow_limits_that_were_changed_at_run_time()
    {
        await using var listener = await ScalingListener.OpenAsync();
        var started = new List<string>();
        var plan = DevPlan.Create(_folder.Path, 1, FreePorts(), FreePorts(), new DevScaling(1, 2, listener.Address, listener.Token));
        await using var cluster = new DevCluster(
            plan,
            (node, _) =>
            {
                started.Add(node.Name);
                return Task.FromResult<LocalNode>(new FakeNode(node));
            },
            restarts: false, new NoReport(), TimeProvider.System);
        listener.Cluster = cluster;
        using var http = new HttpClient { BaseAddress = listener.Address };
        Assert.Equal(HttpStatusCode.Unauthorized, (await http.GetAsync("/nodes")).StatusCode);
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", listener.Token);

        Assert.Equal("""{"nodes":0}""", await http.GetStringAsync("/nodes"));
        Assert.Equal(HttpStatusCode.OK, (await http.PutAsync("/nodes?from=0&to=3&reason=load", null)).StatusCode);
        Assert.Equal(["n1", "n2", "n3"], started);
        Assert.Equal(HttpStatusCode.Conflict, (await http.PutAsync("/nodes?from=3&to=33", null)).StatusCode);
        Assert.Equal(HttpStatusCode.Conflict, (await http.PutAsync("/nodes?from=3&to=0", null)).StatusCode);
        Assert.Equal(HttpStatusCode.Conflict, (await http.PutAsync("/nodes?from=2&to=3", null)).StatusCode);
        Assert.Equal(HttpStatusCode.BadRequest, (await http.PutAsync("/nodes?from=3", null)).StatusCode);
        var last = cluster.Nodes[2];
        Assert.Equal(HttpStatusCode.OK, (await http.PutAsync("/nodes?from=3&to=2", null)).StatusCode);
        Assert.True(last.Ended.IsCompleted);
        Assert.Equal("""{"nodes":2}""", await http.GetStringAsync("/nodes"));
    }

    private static int FreePorts() => Cluster.Tests.DevPorts.Find(3).Http;

    private sealed class FakeNode(NodePlan plan) : LocalNode(plan)
    {
        private readonly TaskCompletionSource<NodeEnd> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override int ProcessId => 1;

        public override Task<NodeEnd> Ended => _ended.Task;

        public override Task StopAsync()
        {
            _ended.TrySetResult(new NodeEnd(0, "has stopped"));
            return Task.CompletedTask;
        }
    }

    private sealed class NoReport : IDevReport
    {
        public void State(NodePlan node, string state)
        {
        }

        public void Ready(DevPlan plan, IReadOnlyList<LocalNode> nodes)
        {
        }

        public void Outside(NodePlan node)
        {
        }

        public void Ended(LocalNode node, NodeEnd end, bool willRestart)
        {
        }

        public void Restarted(LocalNode node)
        {
        }

        public void Stopping()
        {
        }

        public void Stopped()
        {
        }
    }
}
