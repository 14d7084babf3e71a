using System.ComponentModel;
using System.Text.Json.Serialization;

namespace AkkaKv.Node;

[Description("The state of the responding node's storage.")]
internal sealed record DisksResponse
{
    public string Node { get; set; } = "";

    public string ReplicaId { get; set; } = "";

    public string Directory { get; set; } = "";

    [Description("False while the disk is unconfirmed, a store is read-only, or lost rows are being rebuilt.")]
    [JsonPropertyName("isWell")]
    public bool IsHealthy { get; set; }

    [Description("Whether peers have confirmed that the data directory is not an outdated copy.")]
    public bool IsConfirmed { get; set; }

    [Description("What the confirmation is waiting for.")]
    public string? WaitingFor { get; set; }

    public IReadOnlyList<string> Notices { get; set; } = [];

    public IReadOnlyList<StoreInfo> Stores { get; set; } = [];

    public RebuildInfo Rebuild { get; set; } = new();

    [Description("The furthest progress seen of each peer's disk. A peer that returns with less is rejected.")]
    public IReadOnlyList<PeerDiskInfo> Peers { get; set; } = [];

    public IReadOnlyList<SlowReplicaInfo> Slow { get; set; } = [];
}

[Description("The state of one store.")]
internal sealed record StoreInfo
{
    public int Store { get; set; }

    public string State { get; set; } = "";

    [Description("The error that caused the state.")]
    public string? Cause { get; set; }

    [Description("The last sequence number that is durable.")]
    public ulong SyncedSequence { get; set; }

    public double MeanSyncMilliseconds { get; set; }

    public IReadOnlyList<LostRangeInfo> Lost { get; set; } = [];
}

[Description("A range of rows that must be rebuilt from other replicas.")]
internal sealed record LostRangeInfo
{
    [Description("The first row key, in hexadecimal.")]
    public string From { get; set; } = "";

    [Description("The end of the range, in hexadecimal.")]
    public string Until { get; set; } = "";

    public string Because { get; set; } = "";
}

[Description("The progress of rebuilding lost rows from other replicas.")]
internal sealed record RebuildInfo
{
    public long RowsFetched { get; set; }

    public long BytesFetched { get; set; }

    public long RangesDone { get; set; }

    public string WaitingFor { get; set; } = "";
}

[Description("The last known state of a peer's disk. A peer that returns with an older state is rejected.")]
internal sealed record PeerDiskInfo
{
    public string Name { get; set; } = "";

    public string ReplicaId { get; set; } = "";

    public ulong Starts { get; set; }

    [Description("The last durable sequence number of each store.")]
    public IReadOnlyList<ulong> Synced { get; set; } = [];
}

[Description("A replica that responds slowly to reads.")]
internal sealed record SlowReplicaInfo
{
    public string Name { get; set; } = "";

    public double ReadMilliseconds { get; set; }
}
