using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Cli.Tests;

public sealed class DevClusterTests
{
    private const string Serving = """{"node":"n1","state":"serving","members":[]}""";
    private const string Forming = """{"node":"n1","state":"forming","waitingFor":"1 more node: n2","members":[]}""";
    private const string NotReady = """{"error":"NotReady","message":"The node opens its stores."}""";

    [Fact]
    public async Task Dev_should_report_each_state_until_the_node_serves()
    {
        await using var server = await FakeServer.OpenAsync();
        Queue<string> answers = new([NotReady, Forming, Forming, Serving]);
        server.Script = (_, context) => AnswerAsync(context, answers.Dequeue());
        await using var cluster = ClusterAt(server, 1, TimeProvider.System, out var report);

        await cluster.StartAsync(CancellationToken.None);

        Assert.Equal(["n1 starting", "n1 forming, waiting for 1 more node", "n1 serving"], report.Lines);
    }

    [Fact]
    public async Task Dev_should_start_nodes_that_require_an_admin_token()
    {
        await using var server = await FakeServer.OpenAsync();
        Queue<int> statuses = new([401, 503, 401, 200]);
        server.Script = (_, context) =>
        {
            context.Response.StatusCode = statuses.Dequeue();
            return AnswerAsync(context, """{"error":"Unauthorized","message":"..."}""");
        };
        await using var cluster = ClusterAt(server, 1, TimeProvider.System, out var report);

        await cluster.StartAsync(CancellationToken.None);

        Assert.Equal(["n1 starting", "n1 serving"], report.Lines);
    }

    [Fact]
    public async Task Dev_should_stop_waiting_when_a_node_exits_during_startup()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = (_, context) => AnswerAsync(context, Forming);
        await using var cluster = ClusterAt(server, 2, TimeProvider.System, out _, started: node =>
        {
            if (node.Plan.Name == "n2")
                node.End(new NodeEnd(1, "exited with code 1: the data directory belongs to another cluster."));
        });

        var exception = await Assert.ThrowsAsync<CliException>(() => cluster.StartAsync(CancellationToken.None));

        Assert.Equal("n2 exited with code 1: the data directory belongs to another cluster.", exception.Message);
        Assert.EndsWith("node.log.", exception.NextStep, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Dev_should_stay_up_when_a_node_exits()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = (_, context) => AnswerAsync(context, Serving);
        using var stop = new StopSignals();
        await using var cluster = ClusterAt(server, 1, TimeProvider.System, out var report);
        await cluster.StartAsync(stop.Token);

        var watch = cluster.WatchAsync(stop.Token);
        ((FakeNode)cluster.Nodes[0]).End(new NodeEnd(137, "was terminated by signal 9"));
        await report.Seen("n1 was terminated by signal 9");
        Assert.False(watch.IsCompleted);
        stop.Request();
        await watch;
    }

    [Fact]
    public async Task Dev_should_restart_a_node_after_a_second_if_requested()
    {
        var time = new FakeTimeProvider();
        await using var server = await FakeServer.OpenAsync();
        server.Script = (_, context) => AnswerAsync(context, Serving);
        using var stop = new StopSignals();
        await using var cluster = ClusterAt(server, 1, time, out var report, restarts: true);
        await cluster.StartAsync(stop.Token);
        var first = (FakeNode)cluster.Nodes[0];

        var watch = cluster.WatchAsync(stop.Token);
        first.End(new NodeEnd(137, "was terminated by signal 9"));
        await report.Seen("n1 was terminated by signal 9, will restart");
        await Eventually.HoldsAsync(TimeSpan.FromSeconds(60), () =>
        {
            time.Advance(TimeSpan.FromSeconds(1));
            return report.Lines.Contains("n1 restarted");
        }, "n1 is restarted");

        Assert.NotSame(first, cluster.Nodes[0]);
        stop.Request();
        await watch;
    }

    [Fact]
    public async Task Dev_should_stop_every_node_at_the_end()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = (_, context) => AnswerAsync(context, Serving);
        var cluster = ClusterAt(server, 1, TimeProvider.System, out var report);
        await cluster.StartAsync(CancellationToken.None);

        await cluster.DisposeAsync();

        Assert.True(cluster.Nodes[0].Ended.IsCompleted);
        Assert.Equal(["stopping", "stopped"], report.Lines.TakeLast(2));
    }

    private static DevCluster ClusterAt(
        FakeServer server, int nodes, TimeProvider time, out RecordedReport report, bool restarts = false, Action<FakeNode>? started = null)
    {
        var port = server.Address.Port;
        var plan = DevPlan.Create("nowhere", nodes, port, port > 30_000 ? port - 10_000 : port + 10_000);
        report = new RecordedReport();
        return new DevCluster(plan, Start, restarts, report, time);

        Task<LocalNode> Start(NodePlan node, CancellationToken cancellationToken)
        {
            var fake = new FakeNode(node);
            started?.Invoke(fake);
            return Task.FromResult<LocalNode>(fake);
        }
    }

    private static async Task<bool> AnswerAsync(HttpContext context, string body)
    {
        await context.Response.WriteAsync(body);
        return true;
    }

    private sealed class FakeNode(NodePlan plan) : LocalNode(plan)
    {
        private readonly TaskCompletionSource<NodeEnd> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override int ProcessId => 1;

        public override Task<NodeEnd> Ended => _ended.Task;

        public void End(NodeEnd end) => _ended.TrySetResult(end);

        public override Task StopAsync()
        {
            End(new NodeEnd(0, "has stopped"));
            return Task.CompletedTask;
        }
    }

    private sealed class RecordedReport : IDevReport
    {
        private readonly ConcurrentDictionary<string, TaskCompletionSource> _seen = new();

        public ConcurrentQueue<string> Lines { get; } = new();

        /// <summary>Completes when the line has been reported.</summary>
        public Task Seen(string line) => Of(line).Task;

        public void State(NodePlan node, string state) => Add($"{node.Name} {state}");

        public void Outside(NodePlan node) => Add($"{node.Name} outside");

        public void Ready(DevPlan plan, IReadOnlyList<LocalNode> nodes) => Add("ready");

        public void Ended(LocalNode node, NodeEnd end, bool willRestart) =>
            Add($"{node.Plan.Name} {end.Reason}{(willRestart ? ", will restart" : "")}");

        public void Restarted(LocalNode node) => Add($"{node.Plan.Name} restarted");

        public void Stopping() => Add("stopping");

        public void Stopped() => Add("stopped");

        private void Add(string line)
        {
            Lines.Enqueue(line);
            Of(line).TrySetResult();
        }

        private TaskCompletionSource Of(string line) => _seen.GetOrAdd(line, _ => new(TaskCreationOptions.RunContinuationsAsynchronously));
    }
}
