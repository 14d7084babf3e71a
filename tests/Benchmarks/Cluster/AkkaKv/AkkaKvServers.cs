using System.Globalization;
using System.Text.Json;

namespace AkkaKv.Benchmarks;

/// <summary>Three <c>akkakv node</c> processes with default settings (N=3, synced writes) and an optional override.</summary>
internal sealed class AkkaKvServers : ServerGroup
{
    private const int Nodes = 3;

    private readonly int[] _akkaPorts = FreePorts(Nodes);
    private readonly int[] _httpPorts = FreePorts(Nodes);

    private readonly string _setting;
    private readonly string _program;

    private AkkaKvServers(string setting, string program) => (_setting, _program) = (setting, program);

    /// <summary>The nodes' Akka addresses, as contact points for the client.</summary>
    public IReadOnlyList<string> Contacts => [.. _akkaPorts.Select(port => $"127.0.0.1:{Text(port)}")];

    public IReadOnlyList<Uri> HttpAddresses => [.. _httpPorts.Select(port => new Uri($"http://127.0.0.1:{Text(port)}"))];

    /// <summary>Returns a function that starts the nodes.</summary>
    /// <param name="setting">One HOCON line under <c>akkakv</c>, or empty for none.</param>
    /// <param name="program">The path of <c>akkakv.dll</c> or the <c>akkakv</c> executable. Defaults to this build.</param>
    public static Func<string, CancellationToken, Task<ServerGroup>> With(string setting, string? program = null) =>
        (folder, stop) => StartAsync(folder, setting, program ?? Path.Combine(AppContext.BaseDirectory, "akkakv.dll"), stop);

    private static Task<ServerGroup> StartAsync(string folder, string setting, string program, CancellationToken stop)
    {
        var group = new AkkaKvServers(setting, program);
        return StartedAsync(group, () => group.StartNodesAsync(folder, stop));
    }

    /// <summary>Reports how late the nodes' heartbeats were under load.</summary>
    public override async Task<string> DescribeAsync(CancellationToken stop)
    {
        using var http = new HttpClient();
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
        var texts = await Task.WhenAll(HttpAddresses.Select(node => http.GetStringAsync(new Uri(node, "metrics"), stop)));
        return texts.Sum(text => text.Split('\n').Where(line => line.StartsWith(Metric, StringComparison.Ordinal))
            .Sum(line => (long)double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture)));
    }

    private async Task StartNodesAsync(string folder, CancellationToken stop)
    {
        var nodes = Enumerable.Range(0, Nodes).Select(node => StartNode(folder, node)).ToList();
        for (var node = 0; node < Nodes; node++)
            await nodes[node].WaitForLineAsync($"n{node + 1} serves", StartLimit, stop);
    }

    private ServerProcess StartNode(string folder, int node)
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
              cluster.seed-nodes = [{{string.Join(", ", Contacts.Select(contact => $"\"{contact}\""))}}]
              log-level = warning
              {{_setting}}
            }
            """);
        string[] arguments = ["node", "--config", configuration, "--until-input-closes"];
        var process = _program.EndsWith(".dll", StringComparison.Ordinal)
            ? ServerProcess.Start(name, Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet", own, [_program, .. arguments])
            : ServerProcess.Start(name, _program, own, arguments);
        Add(process);
        return process;
    }

    private static string Text(int port) => port.ToString(CultureInfo.InvariantCulture);
}
