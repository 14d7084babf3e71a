using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Node;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>Three nodes with the shipped settings, except for their names, ports and directories.</summary>
/// <remarks>Add no setting or rule here. The other fixtures have some, which can hide a fault that every new cluster has.</remarks>
public sealed class DefaultCluster : IAsyncLifetime, IDisposable
{
    private const int Nodes = 3;

    private readonly TemporaryFolder _folder = new();
    private readonly int[] _akkaPorts = [.. Enumerable.Range(LoopbackPorts.Reserve(Nodes), Nodes)];
    private AkkaKvNode[] _nodes = [];

    internal IAkkaKvClient Client { get; private set; } = null!;

    internal int RedisPort => _nodes[0].RedisEndPoint!.Port;

    internal Uri AddressOf(int node) => _nodes[node].HttpAddress;

    internal string PathOf(string name) => _folder[name];

    /// <summary>Runs a command of the CLI, which must succeed.</summary>
    internal async Task RunAsync(params string[] arguments)
    {
        var run = await CliRun.Of([.. arguments, "--timeout", "60s", "--server", AddressOf(0).ToString()]);
        Assert.True(run.ExitCode == ExitCode.Success, $"akkakv {string.Join(' ', arguments)}: {run.Error}");
    }

    public async Task InitializeAsync()
    {
        _nodes = await Task.WhenAll(Enumerable.Range(0, Nodes).Select(StartAsync));
        foreach (var node in _nodes)
        {
            await Eventually.HoldsAsync(
                async () => (await CliRun.Of("ready", "--server", node.HttpAddress.ToString())).ExitCode == ExitCode.Success,
                $"{node.HttpAddress} is ready");
        }

        Client = AkkaKvCluster.Connect(new AkkaKvOptions
        {
            Endpoints = [.. _nodes.Select(node => node.HttpAddress.ToString())],
            Timeout = Eventually.Limit,
        });
    }

    public async Task DisposeAsync()
    {
        if (Client is not null) await Client.DisposeAsync();
        await Task.WhenAll(_nodes.Select(node => node.StopAsync()));
    }

    public void Dispose() => _folder.Dispose();

    private Task<AkkaKvNode> StartAsync(int node) => AkkaKvNode.StartAsync(NodeSettings.FromHocon($$"""
        akkakv {
          node { name = n{{node}}, data-directory = "{{_folder[$"n{node}"]}}" }
          remote.port = {{_akkaPorts[node]}}
          http.port = 0
          redis.port = 0
          cluster.seed-nodes = [{{string.Join(", ", _akkaPorts.Select(port => $"\"127.0.0.1:{port}\""))}}]
        }
        """));
}
