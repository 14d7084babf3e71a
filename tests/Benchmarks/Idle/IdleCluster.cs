using System.Globalization;
using System.Text.Json;

namespace AkkaKv.Benchmarks;

/// <summary>Any number of <c>akkakv node</c> processes with default settings and no clients.</summary>
internal sealed class IdleCluster : ServerGroup
{
    private readonly int[] _akkaPorts;
    private readonly int[] _httpPorts;
    private readonly List<int> _processIds = [];

    private IdleCluster(int nodes)
    {
        var ports = FreePorts(2 * nodes);
        (_akkaPorts, _httpPorts) = (ports[..nodes], ports[nodes..]);
    }

    public IReadOnlyList<int> ProcessIds => _processIds;

    /// <summary>Starts the nodes, and waits until each of them serves.</summary>
    /// <param name="nodes">The number of nodes.</param>
    /// <param name="folder">The parent of the nodes' directories.</param>
    /// <param name="program">The path of <c>akkakv.dll</c> or the <c>akkakv</c> executable.</param>
    /// <param name="stop">Cancels the start.</param>
    public static async Task<IdleCluster> StartAsync(int nodes, string folder, string program, CancellationToken stop)
    {
        var cluster = new IdleCluster(nodes);
        await StartedAsync(cluster, async () =>
        {
            var processes = Enumerable.Range(0, nodes).Select(node => cluster.StartNode(node, folder, program)).ToList();
            for (var node = 0; node < nodes; node++) await processes[node].WaitForLineAsync($"n{node + 1} serves", 2 * StartLimit, stop);
        });
        return cluster;
    }

    /// <summary>The sum of a counter over all nodes and tags; null if no node reports it.</summary>
    public async Task<double?> CounterAsync(string name, CancellationToken stop)
    {
        var lines = (await GetAllAsync("metrics", stop)).SelectMany(text => text.Split('\n'))
            .Where(line => line.StartsWith(name, StringComparison.Ordinal)).ToList();
        return lines.Count == 0
            ? null
            : lines.Sum(line => double.Parse(line[(line.LastIndexOf('}') + 1)..].Split(' ')[1], CultureInfo.InvariantCulture));
    }

    /// <summary>True if every node reports all members as up.</summary>
    public async Task<bool> AreAllUpAsync(CancellationToken stop) => (await GetAllAsync("cluster/status", stop)).All(text =>
    {
        using var status = JsonDocument.Parse(text);
        var members = status.RootElement.GetProperty("members").EnumerateArray();
        return members.Count(member => member.GetProperty("state").GetString() == "up") == _httpPorts.Length;
    });

    private async Task<string[]> GetAllAsync(string path, CancellationToken stop)
    {
        using var http = new HttpClient();
        return await Task.WhenAll(_httpPorts.Select(port => http.GetStringAsync(new Uri($"http://127.0.0.1:{port}/{path}"), stop)));
    }

    private ServerProcess StartNode(int node, string folder, string program)
    {
        var name = $"n{node + 1}";
        var own = Directory.CreateDirectory(Path.Combine(folder, name)).FullName;
        var configuration = Path.Combine(own, "node.conf");
        File.WriteAllText(configuration, $$"""
            akkakv {
              node.name = "{{name}}"
              node.data-directory = "{{Path.Combine(own, "data")}}"
              remote.port = {{_akkaPorts[node]}}
              http.port = {{_httpPorts[node]}}
              cluster.seed-nodes = [{{string.Join(", ", _akkaPorts.Take(3).Select(port => $"\"127.0.0.1:{port}\""))}}]
              cluster.expect = {{_akkaPorts.Length}}
              log-level = warning
            }
            """);
        string[] arguments = ["node", "--config", configuration, "--until-input-closes"];
        var process = program.EndsWith(".dll", StringComparison.Ordinal)
            ? ServerProcess.Start(name, Machine.Dotnet, own, [program, .. arguments])
            : ServerProcess.Start(name, program, own, arguments);
        Add(process);
        _processIds.Add(process.Id);
        return process;
    }
}
