using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Complete in-process nodes with temporary directories and reserved loopback ports.</summary>
internal sealed class TestCluster : IAsyncDisposable
{
    private static readonly Lazy<Task> WarmUp = new(() => Task.Run(WarmUpAsync));

    private readonly TempDirectory? _directory = new();
    private readonly string _hocon;

    /// <summary>Nodes n1, n2 and so on, not started.</summary>
    public TestCluster(int nodes = 3, string hocon = "")
        : this([.. Enumerable.Range(1, nodes).Select(number => $"n{number}")], hocon)
    {
    }

    /// <summary>Nodes with names, not started.</summary>
    public TestCluster(IReadOnlyList<string> names, string hocon = "")
    {
        _hocon = hocon;
        var ports = names.Select(_ => LoopbackPorts.Reserve()).ToList();
        Nodes = [.. names.Zip(ports, (name, port) => new TestNode(name, _directory[name], port, ports, hocon))];
    }

    private TestCluster(IReadOnlyList<TestNode> nodes, string hocon)
    {
        _directory = null;
        _hocon = hocon;
        Nodes = nodes;
    }

    public IReadOnlyList<TestNode> Nodes { get; }

    public TestNode this[int place] => Nodes[place];

    public KvHttp Http => Nodes[0].Http;

    /// <summary>Starts a cluster and waits until it has a ring and all nodes are connected.</summary>
    public static async Task<TestCluster> StartAsync(int nodes = 3, string hocon = "")
    {
        // A failed warm-up must not fail every test in the process.
        await WarmUp.Value.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        var cluster = new TestCluster(nodes, hocon);
        await cluster.StartAllAsync();
        return cluster;
    }

    /// <summary>A directory next to the nodes' data directories.</summary>
    public string Directory(string name) => _directory![name];

    /// <summary>
    /// The same cluster with some nodes on new ports. Those nodes are not started, and the returned cluster stops them. Dispose it before
    /// this one.
    /// </summary>
    public TestCluster Moved(params int[] places)
    {
        var ports = Nodes.Select((node, place) => places.Contains(place) ? LoopbackPorts.Reserve() : node.Port).ToList();
        return new TestCluster(
            [.. Nodes.Select((node, place) => places.Contains(place) ? new TestNode(node.Name, node.DataDirectory, ports[place], ports, _hocon) : node)], _hocon);
    }

    public async Task StartAllAsync()
    {
        await Task.WhenAll(Nodes.Select(node => node.StartAsync()));
        await ConnectedAsync();
    }

    /// <summary>Waits until every node has a ring and an open lane to every other.</summary>
    public async Task ConnectedAsync()
    {
        foreach (var node in Nodes) await node.ServesAsync();
        foreach (var node in Nodes)
            await Eventually.HoldsAsync(async () => (await UpAsync(node)) == Nodes.Count, $"{node.Name} reaches all {Nodes.Count} nodes");
    }

    /// <summary>Gives the cluster the version of the previous release, as if it had been upgraded but not finalized.</summary>
    public async Task UndoFinalizationAsync()
    {
        var ring = Nodes[0].Running.Parts.Context.Ring!.Document;
        var features = ring.Features.Remove((NodeFeature)ClusterVersions.Current);
        Nodes[0].Running.Parts.RingChanges.Force(ring with { Epoch = ring.Epoch + 1, Features = features });
        await Eventually.HoldsAsync(
            () => Nodes.All(node => node.Running.Parts.Context.Ring!.Epoch > ring.Epoch), "all nodes have the ring of the previous version");
    }

    public Task StopAllAsync() => Task.WhenAll(Nodes.Select(node => node.StopAsync()));

    public static async Task<JsonElement> StatusAsync(TestNode node) => (await node.Http.GetAsync("/cluster/status")).Json;

    public static async Task<string> ClusterIdAsync(TestNode node) => (await StatusAsync(node)).GetProperty("clusterId").GetString()!;

    /// <summary>How many members a node reaches, itself included.</summary>
    public static async Task<int> UpAsync(TestNode node) =>
        (await StatusAsync(node)).GetProperty("members").EnumerateArray().Count(member => member.GetProperty("state").GetString() == "up");

    public async ValueTask DisposeAsync()
    {
        await StopAllAsync();
        _directory?.Dispose();
    }

    /// <summary>Compiles the request path on a temporary cluster. On a busy machine, that can exceed the default request timeout.</summary>
    private static async Task WarmUpAsync()
    {
        await using var cluster = new TestCluster();
        await cluster.StartAllAsync();
        foreach (var node in cluster.Nodes)
        {
            await node.Http.PutAsync("/kv/warm-up?w=all&timeout=30000", "value");
            await node.Http.GetAsync("/kv/warm-up?r=all&timeout=30000");
        }
    }
}
