using System.Globalization;
using System.Text.Json;
using AkkaKv.Testing;

namespace AkkaKv.Benchmarks;

/// <summary>How to start AkkaKv nodes.</summary>
/// <param name="Program">The path of <c>akkakv.dll</c> or the <c>akkakv</c> executable, or null for this build.</param>
/// <param name="Settings">HOCON lines under <c>akkakv</c>, or empty for none.</param>
/// <param name="FirstPort">The first of two consecutive ports per node, or four with Redis; null to choose free ports.</param>
internal sealed record NodeLaunch(string? Program, string Settings, int? FirstPort = null)
{
    /// <summary>The number of nodes that store each key.</summary>
    public int Replicas { get; init; } = 3;

    /// <summary>The number of nodes that form the cluster. By default, each of them stores every key.</summary>
    public int Nodes { get => Math.Max(field, Replicas); init; }

    /// <summary>Enables mutual TLS for Akka and lanes. The HTTP listener stays plaintext.</summary>
    public bool UsesTls { get; init; }

    /// <summary>Enforces access control.</summary>
    public bool HasUsers { get; init; }

    /// <summary>Turns on the Redis listeners, whose databases are then strong.</summary>
    public bool HasRedis { get; init; }

    /// <summary>The number of processors that each node assumes; null for those of the machine.</summary>
    public int? Processors { get; init; }
}

/// <summary>A node's name, ports and folder, which stay the same when its process is restarted.</summary>
internal sealed record NodeSlot(string Name, int AkkaPort, int HttpPort, string Folder)
{
    /// <summary>Null if the Redis listener is off.</summary>
    public int? RedisPort { get; init; }

    /// <summary>Null to let the node choose.</summary>
    public int? LanePort { get; init; }

    public string Contact => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{AkkaPort}");

    public Uri HttpAddress => new(string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{HttpPort}"));

    public string DataDirectory => Path.Combine(Folder, "data");
}

/// <summary>A cluster of <c>akkakv node</c> processes with default settings (N=3, synced writes) and optional overrides.</summary>
internal sealed class AkkaKvServers : ServerGroup, IFaultTarget
{
    private readonly List<NodeSlot> _nodes = [];
    private readonly Dictionary<NodeSlot, ServerProcess> _running = [];
    private readonly NodeLaunch _launch;
    private readonly string _folder;

    private AkkaKvServers(NodeLaunch launch, string folder)
    {
        (_launch, _folder) = (launch, folder);
        Certificate = launch.UsesTls ? new ClusterCertificate(folder) : null;
        Users = launch.HasUsers ? new ClusterUsers() : null;
    }

    /// <summary>The certificate for mutual TLS, or null for plaintext.</summary>
    public ClusterCertificate? Certificate { get; }

    /// <summary>The users, or null if access control is off.</summary>
    public ClusterUsers? Users { get; }

    /// <inheritdoc cref="NodeLaunch.Replicas"/>
    public int Replicas => _launch.Replicas;

    public IReadOnlyList<NodeSlot> Nodes => _nodes;

    public IEnumerable<ServerProcess> Running => _running.Values;

    /// <summary>The founding nodes' Akka addresses, which are the seed nodes and the client's contact points.</summary>
    public IReadOnlyList<string> Contacts => [.. _nodes.Take(_launch.Nodes).Select(node => node.Contact)];

    public IReadOnlyList<Uri> HttpAddresses => [.. _nodes.Select(node => node.HttpAddress)];

    public static async Task<AkkaKvServers> StartAsync(NodeLaunch launch, string folder, CancellationToken stop)
    {
        var group = new AkkaKvServers(launch, folder);
        await StartedAsync(group, () => group.StartNodesAsync(stop));
        return group;
    }

    /// <summary>Reports how late the nodes' heartbeats were under load.</summary>
    public override async Task<string> DescribeAsync(CancellationToken stop)
    {
        using var http = new HttpClient { DefaultRequestHeaders = { Authorization = Users?.AdminLogin } };
        var (count, p99, longest) = (0L, 0L, 0L);
        foreach (var node in HttpAddresses)
        {
            using var status = JsonDocument.Parse(await http.GetStringAsync(new Uri(node, "cluster/status"), stop));
            var signs = status.RootElement.GetProperty("signsOfLife");
            count += signs.GetProperty("count").GetInt64();
            p99 = Math.Max(p99, signs.GetProperty("p99LatenessMilliseconds").GetInt64());
            longest = Math.Max(longest, signs.GetProperty("longestLatenessMilliseconds").GetInt64());
        }

        return string.Create(
            CultureInfo.InvariantCulture, $"heartbeat delay on the worst node was p99 {p99} ms, max {longest} ms ({count:N0} heartbeats).");
    }

    /// <inheritdoc/>
    public override async Task<long?> AllocatedBytesAsync(CancellationToken stop)
    {
        const string Metric = "dotnet_gc_heap_total_allocated_bytes_total";
        using var http = new HttpClient();
        string[] texts;
        try
        {
            texts = await Task.WhenAll(HttpAddresses.Take(_launch.Nodes).Select(node => http.GetStringAsync(new Uri(node, "metrics"), stop)));
        }
        catch (HttpRequestException)
        {
            // A node is down on purpose, or still starting.
            return null;
        }

        return texts.Sum(text => text.Split('\n').Where(line => line.StartsWith(Metric, StringComparison.Ordinal))
            .Sum(line => (long)double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture)));
    }

    public ServerProcess ProcessOf(NodeSlot node) => _running[node];

    /// <summary>Reserves the name and ports of another node, without starting it.</summary>
    public NodeSlot AddNode()
    {
        var name = $"n{_nodes.Count + 1}";
        var portCount = _launch.HasRedis ? 4 : 2;
        var port = _launch.FirstPort + (portCount * _nodes.Count) ?? LoopbackPorts.Reserve(portCount);
        _nodes.Add(new NodeSlot(name, port, port + 1, Path.Combine(_folder, name))
        {
            RedisPort = _launch.HasRedis ? port + 2 : null,
            LanePort = _launch.HasRedis ? port + 3 : null,
        });
        return _nodes[^1];
    }

    /// <summary>Starts a node's process, without waiting for it to serve requests.</summary>
    public ServerProcess Start(NodeSlot node)
    {
        var configuration = Path.Combine(Directory.CreateDirectory(node.Folder).FullName, "node.conf");
        File.WriteAllText(configuration, $$"""
            akkakv {
              node.name = "{{node.Name}}"
              node.data-directory = "{{node.DataDirectory}}"
              remote.port = {{node.AkkaPort}}
              http.port = {{node.HttpPort}}
              cluster.seed-nodes = [{{string.Join(", ", Contacts.Select(contact => $"\"{contact}\""))}}]
              {{(Replicas == 1 ? "cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1 }" : "")}}
              {{(node.RedisPort is { } redis ? $"redis.port = {redis}, cluster.consistency.strong = [\"redis/\"]" : "")}}
              {{(node.LanePort is { } lanes ? $"lanes.port = {lanes}" : "")}}
              log-level = warning
              {{Certificate?.NodeSettings}}
              {{_launch.Settings}}
            }
            """);
        string[] arguments = ["node", "--config", configuration, "--until-input-closes"];
        var program = _launch.Program ?? Path.Combine(AppContext.BaseDirectory, "akkakv.dll");
        var host = Machine.Dotnet;
        string[] command = program.EndsWith(".dll", StringComparison.Ordinal) ? [host, program, .. arguments] : [program, .. arguments];
        if (_launch.Processors is { } processors) command = ["env", $"DOTNET_PROCESSOR_COUNT={processors}", .. command];
        var process = ServerProcess.Start(node.Name, command[0], node.Folder, command[1..]);
        Add(process);
        _running.Add(node, process);
        return process;
    }

    public ValueTask StopAsync(NodeSlot node) => _running.Remove(node, out var process) ? StopAsync(process) : ValueTask.CompletedTask;

    /// <summary>Stops watching a node's process, which the caller must then dispose of.</summary>
    public ServerProcess Detach(NodeSlot node)
    {
        var process = _running[node];
        _running.Remove(node);
        Remove(process);
        return process;
    }

    public async Task KillAsync(NodeSlot node)
    {
        await using var process = Detach(node);
        await process.KillAsync();
    }

    /// <summary>There is no leader. The first node is spared, because it receives the administrative requests.</summary>
    public Task<ServerProcess> ChooseVictimAsync(CancellationToken stop) => Task.FromResult(ProcessOf(_nodes[Replicas - 1]));

    public async Task RestartAsync(ServerProcess server)
    {
        var node = _running.First(entry => entry.Value == server).Key;
        await StopAsync(node);
        Start(node);
    }

    public async Task WaitUntilHealthyAsync(CancellationToken stop)
    {
        using var api = new NodeApi(stop);
        foreach (var node in _nodes)
            await WaitAsync(() => api.IsReadyAsync(node), $"{node.Name} to be ready", stop);
    }

    /// <summary>Starts another node and stages its join.</summary>
    public async Task PlanJoinAsync(CancellationToken stop)
    {
        using var api = new NodeApi(stop);
        var node = AddNode();
        Start(node);
        await WaitAsync(
            async () => (await api.GetAsync(_nodes[0], "cluster/plan")).GetProperty("waiting").GetArrayLength() > 0,
            $"{node.Name} to ask to join",
            stop);
        await api.PostAsync(_nodes[0], $"cluster/plan:join?node={node.Name}");
    }

    /// <summary>Commits the staged join, and waits until the new node has the data of all its partitions.</summary>
    public async Task CommitJoinAsync(CancellationToken stop)
    {
        using var api = new NodeApi(stop);
        var epoch = (await api.PostAsync(_nodes[0], "cluster/commit")).GetProperty("ringEpoch").GetInt64();
        await WaitAsync(HasMovedAsync, "the partitions to move", stop);

        async Task<bool> HasMovedAsync()
        {
            var moves = await api.GetAsync(_nodes[0], "cluster/moves");
            return moves.GetProperty("ringEpoch").GetInt64() >= epoch && moves.GetProperty("pending").GetInt32() == 0;
        }
    }

    private async Task StartNodesAsync(CancellationToken stop)
    {
        while (_nodes.Count < _launch.Nodes)
            AddNode();
        foreach (var node in _nodes)
            Start(node);
        foreach (var node in _nodes)
            await ProcessOf(node).WaitForLineAsync($"{node.Name} serves", StartLimit, stop);
        if (Users is null) return;
        await WaitUntilHealthyAsync(stop);
        await Users.EnforceAsync(_nodes[0], stop);
    }
}
