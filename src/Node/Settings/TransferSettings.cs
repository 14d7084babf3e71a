namespace AkkaKv.Node;

/// <summary>Settings for streaming the partitions that move to a node.</summary>
internal sealed record TransferSettings
{
    /// <summary>The rate limit, in bytes per second, for data streamed to the node; <see cref="long.MaxValue"/> for none.</summary>
    public required long BytesPerSecond { get; init; }

    /// <summary>Whether the node limits background work to a share of its time while it serves client requests.</summary>
    public bool IsAdaptive { get; init; } = true;

    /// <summary>The maximum number of partitions streamed to the node concurrently.</summary>
    public required int Parallel { get; init; }

    internal static TransferSettings Read(SettingsReader read) => new()
    {
        BytesPerSecond = read.Rate("akkakv.transfer.bytes-per-second", 65536),
        IsAdaptive = read.Switch("akkakv.transfer.adaptive"),
        Parallel = read.Number("akkakv.transfer.parallel", 1, 16),
    };
}
