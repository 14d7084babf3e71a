using System.Diagnostics;
using System.Text.Json;
using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>Node processes in data centers that a <see cref="WideAreaNetwork"/> connects, operated through the CLI.</summary>
/// <remarks>The nodes are named n0, n1 and so on. Keys with the prefix <c>strong/</c> are strong.</remarks>
internal sealed class WanCluster : IAsyncDisposable
{
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    private readonly NamespaceCluster _nodes;
    private readonly string[] _dataCenters;
    private readonly ITestOutputHelper _output;
    private readonly HttpClient _http = NamespaceCluster.NewClient(Limit);
    private readonly Stopwatch _running = Stopwatch.StartNew();
    private readonly List<(int Node, ChildProcess Process)> _started = [];

    /// <summary>Configures the nodes without starting them.</summary>
    /// <param name="output">Receives the progress and the nodes' logs.</param>
    /// <param name="founders">The data center of each node of the first ring, separated by spaces.</param>
    /// <param name="spares">The same for the nodes that join later.</param>
    /// <param name="hocon">Additional settings under <c>akkakv.cluster</c>.</param>
    public WanCluster(ITestOutputHelper output, string founders, string spares = "", string hocon = "")
    {
        _output = output;
        _dataCenters = $"{founders} {spares}".Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var count = founders.Split(' ').Length;
        _nodes = NamespaceCluster.Prepare(count, _dataCenters.Length - count, node => $$"""
            akkakv.node.data-center = {{_dataCenters[node]}}
            akkakv.cluster {
              partitions = 16
              consistency.strong = ["strong/"]
              {{hocon}}
            }
            """);
        Wan = new WideAreaNetwork(_nodes.Network, _dataCenters);
    }

    public WideAreaNetwork Wan { get; }

    public int[] NodesIn(string dataCenter) =>
        [.. Enumerable.Range(0, _dataCenters.Length).Where(node => _dataCenters[node] == dataCenter)];

    public string[] NamesIn(string dataCenter) => [.. NodesIn(dataCenter).Select(node => $"n{node}")];

    /// <summary>Starts the nodes of the first ring, by default with this build, and waits until they are ready.</summary>
    public async Task FoundAsync(string? program = null)
    {
        for (var node = 0; node < _nodes.Count; node++) Begin(node, program);
        for (var node = 0; node < _nodes.Count; node++) await UntilReadyAsync(node);
        await UntilAllAreUpAsync();
        Log("the cluster has formed");
    }

    /// <summary>Starts the nodes of a new data center, and stages their joins in another.</summary>
    public async Task StageJoinsAsync(string dataCenter, string via)
    {
        foreach (var node in NodesIn(dataCenter)) Begin(node, program: null);
        foreach (var name in NamesIn(dataCenter))
        {
            await UntilStatusAsync(via, $"{name} is waiting to join", status => FindingsOf(status).Contains(("node-waits", name)));
            await RunAsync(via, "cluster", "join", name);
        }
    }

    /// <summary>Stops a node gracefully, starts this build on its data, and waits until it is ready.</summary>
    public async Task RestartAsync(int node)
    {
        _nodes[node].Terminate();
        await _nodes[node].WaitForExitAsync(Limit);
        Begin(node, program: null);
        await UntilReadyAsync(node);
        await UntilAllAreUpAsync();
    }

    /// <summary>Waits until every node of the first ring finds every member up.</summary>
    public Task UntilAllAreUpAsync() => _nodes.UntilAllAreUpAsync(_http, Limit);

    public Task KillAsync(string dataCenter) => Task.WhenAll(NodesIn(dataCenter).Select(node => _nodes[node].KillAsync()));

    public Task<int[]> WaitForExitAsync(string dataCenter) =>
        Task.WhenAll(NodesIn(dataCenter).Select(node => _nodes[node].WaitForExitAsync(Limit)));

    /// <summary>A client that knows only the addresses of one data center.</summary>
    public IAkkaKvClient Connect(string dataCenter) => AkkaKvCluster.Connect(new AkkaKvOptions
    {
        Endpoints = [.. NodesIn(dataCenter).Select(node => AddressOf(node).ToString())],
        // Nodes that start can occupy all CPUs for longer than the default.
        Timeout = TimeSpan.FromSeconds(20),
    });

    /// <summary>Runs a command that must succeed on the first node of a data center.</summary>
    public async Task<CliRun> RunAsync(string dataCenter, params string[] arguments)
    {
        var run = await TryRunAsync(dataCenter, arguments);
        Assert.True(run.ExitCode == ExitCode.Success, $"akkakv {string.Join(' ', arguments)} in {dataCenter}: {run.Error}");
        return run;
    }

    public Task<CliRun> TryRunAsync(string dataCenter, params string[] arguments) => TryRunAsync(NodesIn(dataCenter)[0], arguments);

    public async Task<JsonElement> StatusAsync(string dataCenter) => (await RunAsync(dataCenter, "status", "--json")).Json;

    public Task UntilStatusAsync(string dataCenter, string what, Func<JsonElement, bool> condition) => Eventually.HoldsAsync(
        Limit, async () => condition(await StatusAsync(dataCenter)), what, async () => (await RunAsync(dataCenter, "status")).Text);

    public Task UntilReportedDownAsync(string dataCenter, string by) => UntilStatusAsync(
        by, $"{by} reports that {dataCenter} is down", status => FindingsOf(status).Contains(("data-center-down", dataCenter)));

    /// <summary>Waits until a data center reports that it has all writes that the others have acknowledged so far.</summary>
    public Task UntilCaughtUpAsync(string dataCenter)
    {
        var waited = Stopwatch.StartNew();
        return Eventually.HoldsAsync(Limit, async () =>
        {
            var seconds = waited.Elapsed.TotalSeconds;
            return (await StatusAsync(dataCenter)).GetProperty("dataCenters").EnumerateArray()
                .Where(remote => remote.GetProperty("name").GetString() != dataCenter)
                .All(remote => remote.TryGetProperty("inboundLagSeconds", out var lag) && lag.GetDouble() < seconds);
        }, $"{dataCenter} has caught up", async () => (await RunAsync(dataCenter, "status")).Text);
    }

    public Task UntilMovesAreDoneAsync(params string[] dataCenters) => Eventually.HoldsAsync(
        Limit, () => RingMoves.AreDoneAsync(_http, dataCenters.SelectMany(NodesIn).Select(AddressOf)), "all moves are done",
        async () => (await RunAsync(dataCenters[0], "cluster", "moves")).Text);

    /// <summary>Waits until all owners, in every data center, store the same record of each key.</summary>
    public Task UntilOwnersAgreeAsync(IEnumerable<string> keys) => ReplicaCheck.UntilOwnersAgreeAsync(_http, AddressOf(0), keys, Limit);

    /// <summary>Increments a strong counter from a data center, and asserts its previous value.</summary>
    public async Task IncrementAsync(string dataCenter, int expected)
    {
        await using var client = Connect(dataCenter);
        Assert.Equal(expected, await client.GetValueAsync<int>("strong/counter") ?? 0);
        await client.PutAsync("strong/counter", expected + 1);
    }

    public static IEnumerable<(string? Kind, string? Subject)> FindingsOf(JsonElement status) =>
        status.GetProperty("allFindings").EnumerateArray().Select(finding => (
            finding.GetProperty("kind").GetString(), finding.TryGetProperty("subject", out var subject) ? subject.GetString() : null));

    public void Log(string text) => _output.WriteLine($"{_running.Elapsed.TotalSeconds:0.0} s: {text}");

    /// <summary>Fails the test if a node has crashed.</summary>
    public async ValueTask DisposeAsync()
    {
        var crashed = _started.Where(started => started.Process.HasCrashed).Select(started => $"n{started.Node}").ToList();
        foreach (var (node, process) in _started) _output.WriteLine($"The log of n{node}:\n{process.Log}");
        _http.Dispose();
        Wan.Dispose();
        await _nodes.DisposeAsync();
        Assert.True(crashed.Count == 0, $"{string.Join(", ", crashed)} crashed.");
    }

    private void Begin(int node, string? program)
    {
        _nodes.Begin(node, program);
        _started.Add((node, _nodes[node]));
    }

    private async Task UntilReadyAsync(int node)
    {
        await _nodes.IsServingAsync(node);
        await Eventually.HoldsAsync(
            Limit, async () => (await TryRunAsync(node, ["ready"])).ExitCode == ExitCode.Success, $"n{node} is ready");
    }

    private Task<CliRun> TryRunAsync(int node, string[] arguments) => CliRun.In(
        new CliRun.Setting { Environment = { ["AKKAKV_ADMIN_TOKEN"] = NamespaceCluster.AdminToken } },
        [.. arguments, "--timeout", "30s", "--server", AddressOf(node).ToString()]);

    private Uri AddressOf(int node) => _nodes.HttpOf(node, "/");
}
