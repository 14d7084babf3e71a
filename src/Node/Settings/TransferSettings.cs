namespace AkkaKv.Node;

/// <summary>How a node pulls the rows of partitions that move to it.</summary>
public sealed record TransferSettings
{
    /// <summary>The rate in bytes per second at which the node pulls rows.</summary>
    public required long BytesPerSecond { get; init; }

    /// <summary>The number of partitions that the node pulls at the same time.</summary>
    public required int Parallel { get; init; }

    internal static TransferSettings Read(SettingsReader read) => new()
    {
        BytesPerSecond = read.Bytes("akkakv.transfer.bytes-per-second", 65536, long.MaxValue),
        Parallel = read.Number("akkakv.transfer.parallel", 1, 16),
    };
}
