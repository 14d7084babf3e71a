using System.Globalization;
using System.Net.Http.Headers;
using System.Text.Json;

namespace AkkaKv.Cluster.Tests;

/// <summary>A cluster in which each node is a process in its own network namespace (<see cref="NetworkNamespaces"/>).</summary>
internal sealed class NamespaceCluster : IAsyncDisposable
{
    /// <summary>Required because admin requests without a token are accepted only from the node's own machine.</summary>
    public const string AdminToken = "only-for-these-tests";

    private const int AkkaPort = 4053;
    private const int HttpPort = 8080;

    private static readonly TimeSpan StartLimit = TimeSpan.FromMinutes(3);

    private readonly string _folder = Directory.CreateTempSubdirectory("akkakv-").FullName;
    private readonly ChildProcess?[] _nodes;
    private readonly LoopCounts? _loops;

    private NamespaceCluster(int nodes, int spares, int racks, Func<int, string> hoconOf, LoopCounts? loops = null)
    {
        (Count, _loops) = (nodes, loops);
        _nodes = new ChildProcess?[nodes + spares];
        Network = new NetworkNamespaces(_nodes.Length);
        for (var node = 0; node < _nodes.Length; node++) Configure(node, node % racks + 1, hoconOf(node));
    }

    /// <summary>The network between the nodes.</summary>
    public NetworkNamespaces Network { get; }

    /// <summary>The initial number of nodes.</summary>
    public int Count { get; }

    /// <summary>The contact points of the initial nodes, for the .NET client.</summary>
    public string[] Contacts => [.. Enumerable.Range(0, Count).Select(node => $"{Network.AddressOf(node)}:{Text(AkkaPort)}")];

    /// <summary>The process of a node.</summary>
    public ChildProcess this[int node] => _nodes[node]!;

    /// <summary>Starts nodes and waits until they serve.</summary>
    /// <param name="nodes">The number of nodes.</param>
    /// <param name="hocon">Additional settings.</param>
    /// <param name="spares">Nodes that may be started later.</param>
    /// <param name="racks">The number of racks, assigned round-robin.</param>
    /// <param name="loops">Varies the number of event loops; null for the default.</param>
    public static async Task<NamespaceCluster> StartAsync(
        int nodes, string hocon = "", int spares = 0, int racks = 1, LoopCounts? loops = null)
    {
        var cluster = new NamespaceCluster(nodes, spares, racks, _ => hocon, loops);
        try
        {
            for (var node = 0; node < nodes; node++) cluster.Begin(node);
            for (var node = 0; node < nodes; node++) await cluster.IsServingAsync(node);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Configures a cluster without starting its nodes.</summary>
    public static NamespaceCluster Prepare(int nodes, int spares = 0, Func<int, string>? hoconOf = null) =>
        new(nodes, spares, racks: 1, hoconOf ?? (_ => ""));

    /// <summary>Starts or restarts a node, with the program of a <see cref="ReleasedBuild"/> or else with this build.</summary>
    public void Begin(int node, string? program = null)
    {
        _loops?.PrepareStart(node, FileOf(node));
        // Earlier releases are open without this setting, and reject it.
        string[] open = program is null ? ["--set", "akkakv.security.allow-anonymous=on"] : [];
        _nodes[node] = AkkaKvProcess.StartIn(Network.NameOf(node), program, ["node", "--config", FileOf(node), .. open]);
    }

    /// <summary>Waits until a node that was started serves.</summary>
    public Task IsServingAsync(int node) => this[node].WaitForLineAsync($"n{Text(node)} serves", StartLimit);

    /// <summary>An HTTP client with the admin token.</summary>
    public static HttpClient NewClient(TimeSpan timeout) => new()
    {
        Timeout = timeout,
        DefaultRequestHeaders = { Authorization = new AuthenticationHeaderValue("Bearer", AdminToken) },
    };

    /// <summary>The URL of a path on a node's HTTP listener.</summary>
    public Uri HttpOf(int node, string path) => new($"http://{Network.AddressOf(node)}:{Text(HttpPort)}{path}");

    /// <summary>A node's view of the members, by name.</summary>
    public async Task<Dictionary<string, JsonElement>> MembersAsync(HttpClient http, int node)
    {
        using var status = JsonDocument.Parse(await http.GetStringAsync(HttpOf(node, "/cluster/status")));
        return status.RootElement.GetProperty("members").Clone().EnumerateArray().ToDictionary(member => member.GetProperty("name").GetString()!);
    }

    /// <summary>Waits until every node finds every member up.</summary>
    public async Task UntilAllAreUpAsync(HttpClient http, TimeSpan limit)
    {
        for (var node = 0; node < Count; node++)
            await Eventually.HoldsAsync(limit, async () => (await MembersAsync(http, node)).Values.All(member => member.GetProperty("state").GetString() == "up"), $"all members are up for n{node}");
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes)
        {
            if (node is not null) await node.DisposeAsync();
        }

        Network.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private string FileOf(int node) => Path.Combine(_folder, $"n{Text(node)}.conf");

    private void Configure(int node, int rack, string hocon)
    {
        var seeds = Enumerable.Range(0, Math.Min(3, Count)).Select(seed => $"\"{Network.AddressOf(seed)}:{Text(AkkaPort)}\"");
        File.WriteAllText(FileOf(node), $$"""
            akkakv {
              node.name = "n{{Text(node)}}"
              node.rack = "r{{Text(rack)}}"
              node.data-directory = "{{Path.Combine(_folder, $"n{Text(node)}")}}"
              remote.host = "{{Network.AddressOf(node)}}"
              remote.port = {{Text(AkkaPort)}}
              http.host = "{{Network.AddressOf(node)}}"
              http.port = {{Text(HttpPort)}}
              http.admin-token = "{{AdminToken}}"
              security.allow-plaintext = on
              cluster.seed-nodes = [{{string.Join(", ", seeds)}}]
              cluster.expect = {{Text(Count)}}
              log-level = warning
            }
            {{hocon}}
            """);
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
