using AkkaKv.Hosting;

namespace AkkaKv.Node;

/// <summary>
/// Common settings for a node hosted in your application. A null property keeps the default. hocon/akkakv.conf documents all settings.
/// </summary>
public sealed class AkkaKvNodeOptions
{
    /// <summary>The node's name. It must be unique in the cluster and stable across restarts.</summary>
    public string? Name { get; set; }

    /// <summary>The data directory. The default is "akkakv-data".</summary>
    public string? DataDirectory { get; set; }

    /// <summary>The node's data center. The default is "dc1".</summary>
    public string? DataCenter { get; set; }

    /// <summary>The node's rack. Replicas are spread across racks. The default is "r1".</summary>
    public string? Rack { get; set; }

    /// <summary>The address on which the node listens for other nodes. The default is 127.0.0.1.</summary>
    public string? Host { get; set; }

    /// <summary>The port on which the node listens for other nodes; 0 picks a free port. The default is 4053.</summary>
    public int? Port { get; set; }

    /// <summary>The host name or IP address advertised to other nodes.</summary>
    public string? PublicHost { get; set; }

    /// <summary>The seed nodes, as host:port, in the same order on every node. If null or empty, the node forms its own cluster.</summary>
    public IReadOnlyList<string>? SeedNodes { get; set; }

    /// <summary>The number of nodes that must join before a new cluster starts serving. The default is 3.</summary>
    public int? ExpectedNodes { get; set; }

    /// <summary>The replication factor (N) of a new cluster. The default is 3.</summary>
    public int? Replicas { get; set; }

    /// <summary>The write quorum (W) of a new cluster. The default is 2.</summary>
    public int? WriteQuorum { get; set; }

    /// <summary>The read quorum (R) of a new cluster. The default is 2.</summary>
    public int? ReadQuorum { get; set; }

    /// <summary>Additional settings in HOCON. They take precedence over the other properties.</summary>
    public string? Hocon { get; set; }

    /// <exception cref="SettingsException">One or more settings are invalid.</exception>
    internal NodeSettings ToSettings()
    {
        var text = new HoconText()
            .Add("akkakv.node.name", Name)
            .Add("akkakv.node.data-directory", DataDirectory)
            .Add("akkakv.node.data-center", DataCenter)
            .Add("akkakv.node.rack", Rack)
            .Add("akkakv.remote.host", Host)
            .Add("akkakv.remote.port", Port)
            .Add("akkakv.remote.public-host", PublicHost)
            .Add("akkakv.cluster.seed-nodes", SeedNodes)
            .Add("akkakv.cluster.expect", ExpectedNodes)
            .Add("akkakv.cluster.replicas", Replicas)
            .Add("akkakv.cluster.write-quorum", WriteQuorum)
            .Add("akkakv.cluster.read-quorum", ReadQuorum);
        return NodeSettings.FromHocon($"{text}{Hocon}");
    }
}
