using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What every part of a node needs: who the node is, its settings, its clocks and meters, and the current ring. Any thread.</summary>
/// <param name="settings">The node's settings.</param>
/// <param name="self">The node's replica id.</param>
/// <param name="clocks">This node's clock beside those of its peers.</param>
/// <param name="meters">Counters and histograms.</param>
/// <param name="time">The physical clock, and the monotonic one.</param>
internal sealed class NodeContext(NodeSettings settings, ReplicaId self, ClockWatch clocks, NodeMeters meters, TimeProvider time)
{
    private volatile Ring? _ring;

    public NodeSettings Settings => settings;

    /// <summary>This node's replica id.</summary>
    public ReplicaId Self => self;

    /// <summary>The physical clock, and the monotonic one.</summary>
    public TimeProvider Time => time;

    /// <summary>Compares this node's clock with those of its peers.</summary>
    public ClockWatch Clocks => clocks;

    /// <summary>The hybrid logical clock that stamps writes.</summary>
    public HybridLogicalClock Clock => clocks.Hybrid;

    /// <summary>Counters and histograms.</summary>
    public NodeMeters Meters => meters;

    /// <summary>What has happened in the cluster, for its operators.</summary>
    public NodeEvents Events { get; } = new(settings.Name, time);

    /// <summary>The current ring; null until this node has one. Only <see cref="NodeLife.Use"/> changes it.</summary>
    public Ring? Ring
    {
        get => _ring;
        set => _ring = value;
    }

    /// <summary>The name of the member with this replica id, for messages; the id itself if there is no such member.</summary>
    public string NameOf(ReplicaId replica) => _ring?.NameOf(replica) ?? replica.ToString();

    /// <summary>
    /// True if this node owns the partition of a token, by the old list of owners or by the new one. Also true while there is no ring.
    /// Where this is false, the rows that the node holds are copies for other nodes.
    /// </summary>
    public bool IsWriter(Token token) => _ring is not { } ring || ring.WriterIdsOf(ring.PartitionOf(token)).Contains(self);

    /// <summary>The token range of the partition that holds a token; all tokens while there is no ring.</summary>
    public TokenRange PartitionAround(Token token) => _ring is { } ring ? ring.RangeOf(ring.PartitionOf(token)) : TokenRange.All;
}
