namespace AkkaKv.Node;

/// <summary>Settings for streaming the partitions that move to a node.</summary>
public sealed record TransferSettings
{
    /// <summary>The rate limit, in bytes per second, for data streamed to the node.</summary>
    public required long BytesPerSecond { get; init; }

    /// <summary>The maximum number of partitions streamed to the node concurrently.</summary>
    public required int Parallel { get; init; }

    internal static TransferSettings Read(SettingsReader read) => new()
    {
        BytesPerSecond = read.Bytes("akkakv.transfer.bytes-per-second", 65536, long.MaxValue),
        Parallel = read.Number("akkakv.transfer.parallel", 1, 16),
    };
}
