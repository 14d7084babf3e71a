using System.Globalization;
using System.Text.Json;

namespace AkkaKv.Cli;

/// <summary>The layout of a local cluster before it starts: nodes n1, n2 and so on, on consecutive ports.</summary>
internal sealed record DevPlan
{
    public const int NodesLimit = 32;
    public const int PortLimit = 65535;

    private const int ReplicasWanted = 3;

    /// <summary>The first node's port for Petabridge.Cmd, in builds that include it.</summary>
    private const int PbmPort = 9110;

    /// <summary>The default number of nodes in a new cluster.</summary>
    public const int DefaultNodeCount = 3;

    private readonly int _httpPort;
    private readonly int _remotePort;

    /// <summary>The number of nodes that form the initial ring. They are the seed nodes for all others.</summary>
    private readonly int _founders;

    private DevPlan(string folder, int? nodes, int httpPort, int remotePort, DevScaling? scaling, string[]? dataCenters)
    {
        (Folder, Scaling, _httpPort, _remotePort) = (folder, scaling, httpPort, remotePort);
        var onDisk = CountNodesOnDisk();
        DataCenters = onDisk > 0 ? DevDataCenters.Load(folder) : dataCenters ?? [];
        // Include the nodes that the autoscaler added in a previous run.
        var start = scaling is not null
            ? Math.Max(onDisk, scaling.Minimum)
            : nodes ?? (onDisk > 0 ? onDisk : DefaultNodeCount * DataCenterCount);
        _founders = scaling?.Minimum ?? start;
        Nodes = [.. Enumerable.Range(0, start).Select(NodeAt)];
    }

    public string Folder { get; }

    /// <summary>The nodes to start.</summary>
    public IReadOnlyList<NodePlan> Nodes { get; }

    /// <summary>Empty for a cluster with one data center.</summary>
    public IReadOnlyList<string> DataCenters { get; }

    /// <summary>The configured limits of the autoscaler, which users can override at run time; null for a cluster of fixed size.</summary>
    public DevScaling? Scaling { get; }

    /// <summary>The largest size at which the HTTP and Akka ports are valid and do not overlap.</summary>
    public int Capacity => new[] { NodesLimit, Math.Abs(_httpPort - _remotePort), PortLimit + 1 - Math.Max(_httpPort, _remotePort) }.Min();

    /// <summary>Lines of configuration for every node; they override the generated ones.</summary>
    public IReadOnlyList<string> Settings { get; init; } = [];

    /// <summary>True if the folder is deleted when the cluster stops.</summary>
    public bool IsTemporary { get; init; }

    public DevRedis Redis { get; init; } = DevRedis.None;

    /// <summary>True if some nodes are not yet in the existing ring and must join it.</summary>
    private bool Grows => Nodes.Any(node => node.HasRing) && Nodes.Any(node => !node.HasRing);

    /// <summary>The log file of all nodes, if they run inside one process.</summary>
    public string LogPath => Path.Combine(Folder, "dev.log");

    private int DataCenterCount => Math.Max(1, DataCenters.Count);

    private int Replicas => Math.Min(ReplicasWanted, _founders / DataCenterCount);

    /// <summary>The largest size that is expected at startup.</summary>
    private int PlannedSize => Math.Max(Scaling?.Maximum ?? 0, Nodes.Count);

    private int Quorum => (Replicas / 2) + 1;

    /// <param name="folder">The directory for all data, logs and configuration.</param>
    /// <param name="nodes">The size of a fixed cluster, or null to use the nodes already in the directory.</param>
    /// <param name="httpPort">The HTTP port of the first node.</param>
    /// <param name="remotePort">The Akka port of the first node.</param>
    /// <param name="scaling">The limits of the autoscaler; null for a cluster of fixed size.</param>
    /// <param name="dataCenters">The data centers, or null to use those of the cluster in the directory.</param>
    /// <exception cref="CliException">The port ranges overlap or are too high, or the data centers do not fit.</exception>
    public static DevPlan Create(
        string folder, int? nodes, int httpPort, int remotePort, DevScaling? scaling = null, string[]? dataCenters = null)
    {
        var plan = new DevPlan(Path.GetFullPath(folder), nodes, httpPort, remotePort, scaling, dataCenters);
        plan.CheckDataCenters(dataCenters);
        var maxNodes = plan.PlannedSize;
        var lastPort = Math.Max(httpPort, remotePort) + maxNodes - 1;
        if (lastPort > PortLimit)
            throw CliException.Usage($"{maxNodes} nodes need ports up to {lastPort}; the highest port is {PortLimit}.");
        if (Math.Abs(httpPort - remotePort) < maxNodes)
        {
            throw CliException.Usage(
                $"With {maxNodes} nodes, the ports from {httpPort} and from {remotePort} overlap.",
                "Choose --http-port and --remote-port further apart.");
        }

        return plan;
    }

    /// <summary>Counts the nodes that have data from previous runs.</summary>
    public int CountNodesOnDisk() =>
        Enumerable.Range(0, NodesLimit).TakeWhile(index => NodeAt(index).HasData).Count();

    /// <summary>True if a node has this HTTP or Akka port, or will have it when the autoscaler adds it.</summary>
    public bool Reserves(int port) => Enumerable.Range(0, PlannedSize)
        .Any(index => port == _httpPort + index || port == _remotePort + index);

    /// <summary>Returns the node at a zero-based index.</summary>
    public NodePlan NodeAt(int index)
    {
        var name = string.Create(CultureInfo.InvariantCulture, $"n{index + 1}");
        return new NodePlan(name, Path.Combine(Folder, name), _httpPort + index, _remotePort + index);
    }

    /// <summary>The node's complete configuration file, for <c>akkakv node --config</c>.</summary>
    public string ConfigOf(NodePlan node) =>
        $$"""
        # Node {{node.Name}} of the local cluster in {{Folder}}.
        # `akkakv dev` overwrites this file at each start. To run the node alone: akkakv node --config {{node.ConfigPath}}
        akkakv {
          node {
            name = {{Quote(node.Name)}}
            data-directory = {{Quote(node.DataDirectory)}}{{DataCenterLineOf(node)}}
          }
          memory = {{MemoryShareOf(node)}}
          remote.port = {{node.RemotePort}}
          http.port = {{node.HttpPort}}
          redis { host = "127.0.0.1", port = {{Redis.PortOf(node)?.ToString(CultureInfo.InvariantCulture) ?? "off"}} }
          cluster {
            seed-nodes = [{{string.Join(", ", Enumerable.Range(0, _founders).Select(other => Quote(NodeAt(other).SeedAddress)))}}]
            expect = {{_founders}}
            development = on
            founding-delay = 0s
            replicas = {{Replicas}}
            write-quorum = {{Quorum}}
            read-quorum = {{Quorum}}
            auto-commit = {{(Grows ? "on" : "off")}}
          }
        {{Scaling?.Config}}}
        petabridge.cmd.port = {{PbmPort + IndexOf(node)}}
        {{string.Join('\n', Settings)}}

        """;

    /// <summary>Null if the cluster was created without data centers.</summary>
    public string? DataCenterOf(NodePlan node) => DataCenters.Count == 0 ? null : DataCenters[IndexOf(node) % DataCenters.Count];

    private void CheckDataCenters(string[]? requested)
    {
        if (requested is not null && !requested.SequenceEqual(DataCenters))
        {
            throw CliException.Usage(
                $"{Folder} contains a cluster with other data centers.",
                $"Omit {DevDataCenters.Option}, or use another directory with --data.");
        }

        if (DataCenters.Count > 0 && Scaling is not null) throw CliException.Usage("--autoscale requires a cluster with one data center.");
        if (Nodes.Count < DataCenters.Count) throw CliException.Usage($"{DataCenters.Count} data centers need at least as many nodes.");
    }

    private int IndexOf(NodePlan node) => node.HttpPort - _httpPort;

    /// <summary>The nodes divide the quarter of the machine's memory that a single node would use. Unplanned nodes get less.</summary>
    private string MemoryShareOf(NodePlan node) =>
        string.Create(CultureInfo.InvariantCulture, $"{25.0 / Math.Max(PlannedSize, IndexOf(node) + 1):0.##}%");

    private string DataCenterLineOf(NodePlan node) =>
        DataCenterOf(node) is { } name ? $"\n    data-center = {Quote(name)}" : "";

    // A JSON string is also a valid quoted string in HOCON.
    private static string Quote(string text) => JsonSerializer.Serialize(text);
}
