using AkkaKv.Testing;

namespace AkkaKv.Deployment.Tests;

/// <summary>Node processes on a <see cref="Platform"/>, and its CLI.</summary>
/// <param name="platform">Runs the processes.</param>
/// <param name="root">The folder of the test. All of its clusters share the CLI's working directory.</param>
/// <param name="name">The folder of this cluster's nodes.</param>
internal sealed class SmokeCluster(Platform platform, string root, string name) : IAsyncDisposable
{
    private const int PortsPerNode = 5;

    private readonly int _firstPort = LoopbackPorts.Reserve(platform.Nodes * PortsPerNode);
    private readonly List<ChildProcess> _nodes = [];

    private enum Listener
    {
        Http,
        Remote,
        Lanes,
        Redis,
        Metrics,
    }

    /// <summary>An emulated process takes minutes to start.</summary>
    public static TimeSpan Limit { get; } = TimeSpan.FromMinutes(10);

    public string Http => $"http://localhost:{PortOf(0, Listener.Http)}";

    public string Redis => $"127.0.0.1:{PortOf(platform.Nodes - 1, Listener.Redis)}";

    public string[] Contacts => [.. Enumerable.Range(0, platform.Nodes).Select(node => $"127.0.0.1:{PortOf(node, Listener.Remote)}")];

    public string CliFolder { get; } = Directory.CreateDirectory(Path.Combine(root, "cli")).FullName;

    public async Task StartAsync()
    {
        for (var node = 0; node < platform.Nodes; node++)
        {
            var folder = Directory.CreateDirectory(Path.Combine(root, name, $"n{node}")).FullName;
            var settings = SettingsOf(node).SelectMany(setting => (string[])["--set", $"akkakv.{setting}"]);
            _nodes.Add(new ChildProcess(platform.CommandLine(folder, [.. platform.NodeArguments, .. settings]), folder));
        }

        foreach (var (node, process) in _nodes.Index())
            await Eventually.HoldsAsync(Limit, () => IsReadyAsync(node), "the node is ready", () => Task.FromResult(process.Log));
    }

    public async Task KillAsync()
    {
        await Task.WhenAll(_nodes.Select(node => node.DisposeAsync().AsTask()));
        _nodes.Clear();
    }

    /// <summary>The command line of the CLI, which must run in <see cref="CliFolder"/>.</summary>
    public string[] CliCommand(params string[] arguments)
    {
        var options = arguments.TakeWhile(argument => argument != "--").ToList();
        return platform.CommandLine(CliFolder, [.. options, "--server", Http, "--timeout", "2m", .. arguments[options.Count..]]);
    }

    /// <summary>Runs the CLI, which must succeed, and returns its output.</summary>
    public async Task<string> RunAsync(params string[] arguments)
    {
        var command = CliCommand(arguments);
        var (exitCode, output, error) = await Command.TryRunAsync(Command.StartInfo(command[0], command[1..], CliFolder), limit: Limit);
        Assert.True(exitCode == 0, $"akkakv {string.Join(' ', arguments)} exited with {exitCode}.\n{output}\n{error}\n{_nodes[0].Log}");
        return output.Trim();
    }

    public ValueTask DisposeAsync() => new(KillAsync());

    private int PortOf(int node, Listener listener) => _firstPort + (node * PortsPerNode) + (int)listener;

    private List<string> SettingsOf(int node)
    {
        List<string> settings =
        [
            $"node.name=n{node}", "memory=512MiB", "cluster.consistency.strong=[\"redis/\"]",
            "http.host=127.0.0.1", "remote.host=127.0.0.1", "remote.public-host=127.0.0.1",
            $"cluster.expect={platform.Nodes}", $"cluster.seed-nodes=[\"{string.Join("\",\"", Contacts)}\"]",
            .. Enum.GetValues<Listener>().Select(listener => $"{listener.ToString().ToLowerInvariant()}.port={PortOf(node, listener)}"),
        ];
        if (platform.Nodes == 1) settings.AddRange("cluster.replicas=1", "cluster.write-quorum=1", "cluster.read-quorum=1");
        return settings;
    }

    private async Task<bool> IsReadyAsync(int node)
    {
        Assert.All(_nodes, process => Assert.True(process.IsRunning, process.Log));
        using var http = new HttpClient { Timeout = Limit };
        try
        {
            using var response = await http.GetAsync($"http://127.0.0.1:{PortOf(node, Listener.Http)}/health/ready");
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
