using System.Globalization;
using System.Text;
using System.Text.Json;
using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Node;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>Nodes that run in the test's process, with a client and the CLI. They start much faster than node processes.</summary>
internal sealed class InProcessCluster : IAsyncDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    private readonly TemporaryFolder _folder = new();
    private readonly AkkaKvNode?[] _nodes;
    private readonly int _founders;
    private readonly int _firstPort;
    private string[] _dataCenters = [];
    private IAkkaKvClient? _client;

    private InProcessCluster(int nodes, int spares)
    {
        _founders = nodes;
        _nodes = new AkkaKvNode?[nodes + spares];
        _firstPort = LoopbackPorts.Reserve(2 * _nodes.Length);
    }

    /// <summary>The CLI's environment.</summary>
    public Dictionary<string, string?> Environment { get; } = [];

    /// <summary>Only the first node, so that tests can stop the others.</summary>
    public string Address => AddressOf(0);

    public IAkkaKvClient Client => LazyInitializer.EnsureInitialized(
        ref _client, () => AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [Address], Timeout = TimeSpan.FromSeconds(30) }));

    public string AddressOf(int node) => $"http://127.0.0.1:{_firstPort + (2 * node) + 1}";

    public string DataDirectoryOf(int node) => _folder[$"n{node}"];

    public int RedisPortOf(int node) => _nodes[node]!.RedisEndPoint!.Port;

    /// <param name="nodes">The number of nodes.</param>
    /// <param name="hocon">Additional settings under <c>akkakv</c>.</param>
    /// <param name="spares">Nodes that may be started later.</param>
    /// <param name="adminToken">The token that the nodes require and the CLI sends.</param>
    public static async Task<InProcessCluster> StartAsync(int nodes, string hocon = "", int spares = 0, string? adminToken = null)
    {
        var cluster = new InProcessCluster(nodes, spares);
        if (adminToken is not null)
        {
            cluster.Environment["AKKAKV_ADMIN_TOKEN"] = adminToken;
            hocon += $"\nhttp.admin-token = {adminToken}";
        }

        await Task.WhenAll(Enumerable.Range(0, nodes).Select(node => cluster.StartNodeAsync(node, hocon)));
        var tokenFile = Path.Combine(cluster.DataDirectoryOf(0), "admin-token");
        if (File.Exists(tokenFile)) cluster.Environment["AKKAKV_ADMIN_TOKEN_FILE"] = tokenFile;
        await cluster.UntilUpAsync(nodes);
        return cluster;
    }

    /// <summary>Starts one node for each name in the list, in that data center.</summary>
    public static async Task<InProcessCluster> StartAsync(string[] dataCenters, string hocon)
    {
        var cluster = new InProcessCluster(dataCenters.Length, spares: 0) { _dataCenters = dataCenters };
        await Task.WhenAll(dataCenters.Select((_, node) => cluster.StartNodeAsync(node, hocon)));
        await cluster.UntilUpAsync(dataCenters.Length);
        return cluster;
    }

    public async Task StartNodeAsync(int node, string hocon = "")
    {
        await BeginNodeAsync(node, hocon);
        await _nodes[node]!.WhenServing.WaitAsync(Limit);
    }

    /// <summary>Starts a node without waiting for it to serve.</summary>
    public async Task BeginNodeAsync(int node, string hocon = "")
    {
        var seeds = Enumerable.Range(0, _founders).Select(seed => $"\"127.0.0.1:{_firstPort + (2 * seed)}\"");
        _nodes[node] = await AkkaKvNode.StartAsync(NodeSettings.FromHocon($$"""
            akkakv {
              node { name = n{{node}}, data-directory = "{{DataDirectoryOf(node)}}" }
              remote.port = {{_firstPort + (2 * node)}}
              http.port = {{_firstPort + (2 * node) + 1}}
              cluster { seed-nodes = [{{string.Join(", ", seeds)}}], expect = {{_founders}}, partitions = 16, founding-delay = 0s }
              {{(_founders == 1 ? "cluster { replicas = 1, write-quorum = 1, read-quorum = 1 }" : "")}}
              {{(_dataCenters.Length > 0 ? $"node.data-center = {_dataCenters[node]}" : "")}}
              log-level = error
              {{hocon}}
            }
            akka.stdout-loglevel = OFF
            akka.cluster { seed-node-timeout = 250ms, gossip-interval = 100ms, leader-actions-interval = 100ms }
            akka.coordinated-shutdown.phases {
              cluster-leave.timeout = 300ms
              cluster-exiting.timeout = 300ms
              cluster-exiting-done.timeout = 100ms
              cluster-sharding-shutdown-region.timeout = 300ms
            }
            """));
    }

    public async Task StopNodeAsync(int node)
    {
        if (Interlocked.Exchange(ref _nodes[node], null) is { } running) await running.StopAsync();
    }

    public Task UntilUpAsync(int nodes) => Eventually.HoldsAsync(
        Limit,
        async () => await RunAsync("status", "--json") is { Output.Length: > 0 } status
            && status.Json.GetProperty("members").EnumerateArray()
                .Count(member => member.GetProperty("state").GetString() == "up") == nodes,
        $"{nodes} nodes are up");

    public Task<CliRun> RunAsync(params string[] args) =>
        CliRun.In(new CliRun.Setting { Environment = Environment }, [.. args, "--server", Address]);

    /// <summary>Runs a command that must succeed, and returns its JSON output.</summary>
    public async Task<JsonElement> JsonAsync(params string[] args)
    {
        var run = await RunAsync([.. args, "--json"]);
        Assert.True(run.ExitCode == ExitCode.Success, $"akkakv {string.Join(' ', args)}: {run.Error}");
        return run.Json;
    }

    /// <summary>The bytes that the first node has read for backups and for the checks of repeated restores.</summary>
    public async Task<long> BytesReadAsync()
    {
        using var http = new HttpClient();
        var lines = (await http.GetStringAsync(new Uri($"{Address}/metrics"))).Split('\n');
        var sample = lines.SingleOrDefault(line => line.StartsWith("akkakv_backup_read_bytes_total", StringComparison.Ordinal));
        return sample is null ? 0 : long.Parse(sample[(sample.LastIndexOf('}') + 1)..].Trim().Split(' ')[0], CultureInfo.InvariantCulture);
    }

    /// <summary>Sends a request that must have the given type of response.</summary>
    public async Task<T> SendAsync<T>(IClientRequest request)
    {
        var reply = await Client.SendAsync(request);
        Assert.True(reply is T, $"Expected {typeof(T).Name}, but received {reply}.");
        return (T)(object)reply;
    }

    public async Task PutAsync(params (string Key, string Value)[] rows)
    {
        foreach (var (key, value) in rows) await SendAsync<Written>(new Put(key, value));
    }

    /// <summary>Lists every key with its versions: the value, and the content type and expiry time if it has them.</summary>
    public async Task<Dictionary<string, string>> RowsAsync(Consistency replicas = default)
    {
        var (rows, list) = (new Dictionary<string, string>(), new ListKeys { R = replicas });
        do
        {
            var page = await SendAsync<KeyPage>(list);
            foreach (var (key, row) in page.Rows) rows.Add(Text(key), string.Join(" | ", row.Versions.Select(Describe).Order()));
            list = list with { From = page.Next };
        }
        while (!list.From.IsEmpty);
        return rows;

        static string Describe(VersionedValue version) =>
            $"{(version.IsDeleted ? "deleted" : Text(version.Value))} {version.ContentType} {version.ExpiresAtUnixMilliseconds}".TrimEnd();

        static string Text(ReadOnlyMemory<byte> bytes) => Encoding.Latin1.GetString(bytes.Span);
    }

    public async ValueTask DisposeAsync()
    {
        if (_client is not null) await _client.DisposeAsync();
        await Task.WhenAll(Enumerable.Range(0, _nodes.Length).Select(StopNodeAsync));
        _folder.Dispose();
    }
}
