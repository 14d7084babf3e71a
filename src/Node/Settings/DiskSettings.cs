namespace AkkaKv.Node;

/// <summary>How a node verifies and repairs its stores.</summary>
internal sealed record DiskSettings
{
    /// <summary>How long a restarted node waits for its peers to confirm that its disk is current, not a backup or a copy.</summary>
    public required TimeSpan ConfirmWithin { get; init; }

    /// <summary>How often the node checks its stores for corruption, lost rows and free disk space.</summary>
    public required TimeSpan LookInterval { get; init; }

    /// <summary>The rate limit, in bytes per second, for fetching lost rows; <see cref="long.MaxValue"/> for none.</summary>
    public required long RebuildBytesPerSecond { get; init; }

    /// <summary>The free space below which values may not grow, in bytes; null to derive it from the amount of data.</summary>
    public long? ReserveBytes { get; init; }

    internal static DiskSettings Read(SettingsReader read) => new()
    {
        ConfirmWithin = read.Duration("akkakv.disks.confirm-within", TimeSpan.FromMilliseconds(100), TimeSpan.FromMinutes(10)),
        LookInterval = read.Duration("akkakv.disks.look-interval", TimeSpan.FromMilliseconds(10), TimeSpan.FromMinutes(10)),
        RebuildBytesPerSecond = read.Rate("akkakv.disks.rebuild-bytes-per-second", 1024),
        ReserveBytes = read.BytesOrAutomatic("akkakv.disks.reserve", 0, 1L << 50),
    };
}
