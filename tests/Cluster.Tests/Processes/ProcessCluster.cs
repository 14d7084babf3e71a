using System.Collections.Concurrent;
using System.Globalization;
using System.Net.Http.Headers;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>Three node processes with free loopback ports and a temporary folder.</summary>
internal sealed class ProcessCluster : IAsyncDisposable
{
    private static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(90);

    private readonly string _folder = Directory.CreateTempSubdirectory("akkakv-").FullName;
    private readonly int[] _httpPorts;
    private readonly int[] _akkaPorts;
    private readonly ChildProcess?[] _nodes;

    /// <summary>The program of each node; null for this build.</summary>
    private readonly string?[] _programs;
    private readonly LoopCounts? _loops;

    /// <summary>Every process of this build, including those that a restart has replaced.</summary>
    private readonly ConcurrentQueue<(int Node, ChildProcess Process)> _started = new();

    private ProcessCluster(int nodes, LoopCounts? loops = null)
    {
        _loops = loops;
        _httpPorts = FreePorts(nodes);
        _akkaPorts = FreePorts(nodes);
        _nodes = new ChildProcess?[nodes];
        _programs = new string?[nodes];
    }

    /// <summary>The CLI options that select these servers.</summary>
    public IEnumerable<string> ServerOptions => _httpPorts.SelectMany(port => new[] { "--server", $"http://127.0.0.1:{Text(port)}" });

    /// <summary>The Akka addresses, as contact points for the client.</summary>
    public string[] Contacts => [.. _akkaPorts.Select(port => $"127.0.0.1:{Text(port)}")];

    /// <summary>The URL of a path on a node's HTTP listener.</summary>
    public Uri HttpOf(int node, string path) => new($"http://127.0.0.1:{Text(_httpPorts[node])}{path}");

    /// <summary>Starts three nodes and waits until they are ready, so that any one of them may be killed.</summary>
    /// <param name="hocon">Additional settings.</param>
    /// <param name="spares">Nodes that may be started later.</param>
    /// <param name="hoconOf">Returns additional settings for one node.</param>
    /// <param name="loops">Varies the number of event loops; null for the default.</param>
    public static async Task<ProcessCluster> StartAsync(
        string hocon = "", int spares = 0, Func<int, string>? hoconOf = null, LoopCounts? loops = null)
    {
        var cluster = new ProcessCluster(3 + spares, loops);
        for (var node = 0; node < 3 + spares; node++) cluster.WriteConfiguration(node, $"{hocon}\n{hoconOf?.Invoke(node)}");
        await cluster.StartAsync(0, 1, 2);
        await cluster.UntilReadyAsync(0, 1, 2);
        await cluster.WarmUpAsync(0, 1, 2);
        return cluster;
    }

    /// <summary>Starts a cluster whose first ring has all the given nodes, and waits until they are ready.</summary>
    public static async Task<ProcessCluster> FoundAsync(int nodes, Func<int, string> hoconOf)
    {
        var cluster = new ProcessCluster(nodes);
        int[] all = [.. Enumerable.Range(0, nodes)];
        foreach (var node in all) cluster.WriteConfiguration(node, $"akkakv.cluster.expect = {nodes}\n{hoconOf(node)}");
        await cluster.StartAsync(all);
        await cluster.UntilReadyAsync(all);
        await cluster.WarmUpAsync(all);
        return cluster;
    }

    /// <summary>Starts three nodes of a release (<see cref="ReleasedBuild"/>) and waits until they serve.</summary>
    /// <param name="release">The release's commit.</param>
    /// <param name="hocon">Additional settings.</param>
    /// <param name="spares">Nodes that may be started later.</param>
    /// <param name="hoconOf">Returns additional settings for one node.</param>
    /// <param name="upgraded">How many of the first nodes run this build instead.</param>
    public static async Task<ProcessCluster> StartReleasedAsync(
        string release, string hocon = "", int spares = 0, Func<int, string>? hoconOf = null, int upgraded = 0)
    {
        var cluster = new ProcessCluster(3 + spares);
        Array.Fill(cluster._programs, await ReleasedBuild.ProgramAsync(release));
        for (var node = 0; node < upgraded; node++) cluster.UseCurrentBuild(node);
        for (var node = 0; node < 3 + spares; node++) cluster.WriteConfiguration(node, $"{hocon}\n{hoconOf?.Invoke(node)}");
        await cluster.StartAsync(0, 1, 2);
        return cluster;
    }

    /// <summary>Stops a node gracefully and starts this build on its data.</summary>
    public async Task UpgradeAsync(int node)
    {
        await StopAsync(node);
        UseCurrentBuild(node);
        await StartAsync(node);
    }

    /// <summary>Stops a node gracefully.</summary>
    public async Task StopAsync(int node)
    {
        _nodes[node]!.Terminate();
        await _nodes[node]!.WaitForExitAsync(StartLimit);
    }

    /// <summary>Makes a node run a release from its next start.</summary>
    public async Task UseReleaseAsync(int node, string release) => _programs[node] = await ReleasedBuild.ProgramAsync(release);

    /// <summary>Makes a node run this build from its next start.</summary>
    public void UseCurrentBuild(int node) => _programs[node] = null;

    public string PathOf(string file) => Path.Combine(_folder, file);

    /// <summary>Waits until nodes are ready. A node that is serving may not have connected to its peers yet.</summary>
    public async Task UntilReadyAsync(params int[] nodes)
    {
        using var http = new HttpClient();
        foreach (var node in nodes)
        {
            await Eventually.HoldsAsync(StartLimit, async () =>
            {
                using var answer = await http.GetAsync(HttpOf(node, "/health/ready"));
                return answer.IsSuccessStatusCode;
            }, $"n{node} is ready");
        }
    }

    /// <summary>Starts nodes and waits until they serve.</summary>
    public async Task StartAsync(params int[] nodes)
    {
        foreach (var node in nodes) Begin(node);
        foreach (var node in nodes) await _nodes[node]!.WaitForLineAsync($"n{node} serves", StartLimit);
    }

    /// <summary>Starts a node without waiting for it to serve.</summary>
    public void Begin(int node)
    {
        var file = PathOf($"n{node}.conf");
        _loops?.PrepareStart(node, file);
        _nodes[node] = AkkaKvProcess.StartBuild(_programs[node], "node", "--config", file);
        if (_programs[node] is null) _started.Enqueue((node, this[node]));
    }

    /// <summary>The process of a node.</summary>
    public ChildProcess this[int node] => _nodes[node]!;

    /// <summary>A node's HTTP address.</summary>
    public Uri AddressOf(int node) => new($"http://127.0.0.1:{Text(_httpPorts[node])}");

    /// <summary>Sends SIGKILL to all the given nodes at once.</summary>
    public Task KillAsync(params int[] nodes) => Task.WhenAll(nodes.Select(node => _nodes[node]!.KillAsync()));

    /// <summary>Fails the test if a node has crashed. The cluster tolerates that, so the test might otherwise pass.</summary>
    public async ValueTask DisposeAsync()
    {
        var crashes = new List<string>();
        foreach (var (node, process) in _started.Where(started => started.Process.HasCrashed))
            crashes.Add($"n{node} crashed with exit code {await process.WaitForExitAsync(StartLimit)}. Output:\n{process.Log}");

        foreach (var node in _nodes)
        {
            if (node is not null) await node.DisposeAsync();
        }

        Directory.Delete(_folder, recursive: true);
        if (crashes.Count > 0) throw new InvalidOperationException(string.Join('\n', crashes));
    }

    /// <summary>Reserves free ports.</summary>
    public static int[] FreePorts(int count) => [.. Enumerable.Range(LoopbackPorts.Reserve(count), count)];

    /// <summary>
    /// Sends requests that store nothing. A node compiles the request path on first use, which can exceed the default request timeout on
    /// a busy machine.
    /// </summary>
    private async Task WarmUpAsync(params int[] nodes)
    {
        using var http = new HttpClient();
        foreach (var node in nodes)
        {
            using var read = await http.GetAsync(HttpOf(node, "/kv/warm-up?r=all&timeout=60000"));
            using var put = new HttpRequestMessage(HttpMethod.Put, HttpOf(node, "/kv/warm-up?value=x&timeout=60000"));
            put.Headers.IfMatch.Add(EntityTagHeaderValue.Any);
            using var rejected = await http.SendAsync(put);
        }
    }

    private void WriteConfiguration(int node, string hocon) => File.WriteAllText(PathOf($"n{node}.conf"), $$"""
        akkakv {
          node.name = "n{{node}}"
          node.data-directory = "{{PathOf($"n{node}")}}"
          remote.port = {{_akkaPorts[node]}}
          http.port = {{_httpPorts[node]}}
          cluster.seed-nodes = [{{string.Join(", ", Contacts.Select(contact => $"\"{contact}\""))}}]
          log-level = warning
        }
        {{hocon}}
        """);

    private static string Text(int port) => port.ToString(CultureInfo.InvariantCulture);
}
