using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Hinted handoff settings.</summary>
internal sealed record HintSettings
{
    /// <summary>A hint is stored for a replica that has not acknowledged a write within this time or by the write's deadline.</summary>
    public required TimeSpan After { get; init; }

    /// <summary>
    /// If a write is still short of W acknowledgments after this time, a fallback node replaces a replica that has not responded.
    /// </summary>
    public required TimeSpan StandInAfter { get; init; }

    /// <summary>
    /// The maximum total size, in bytes, of hints and the records that they refer to. Over the limit, a partition's hints are collapsed
    /// into one entry. <see cref="long.MaxValue"/> if only the memory budget limits hints.
    /// </summary>
    public required long LimitBytes { get; init; }

    /// <summary>The rate limit for hint replay, in bytes per second, across all targets.</summary>
    public required long BytesPerSecond { get; init; }

    /// <summary>The maximum unacknowledged bytes per target.</summary>
    public required int WindowBytes { get; init; }

    /// <summary>How often the node checks for hints to replay.</summary>
    public required TimeSpan Interval { get; init; }

    internal static HintSettings Read(SettingsReader read) => new()
    {
        After = read.Duration("akkakv.hints.after", TimeSpan.FromMilliseconds(10), TimeSpan.FromMinutes(1)),
        StandInAfter = read.Duration("akkakv.hints.stand-in-after", TimeSpan.FromMilliseconds(10), RequestLimits.MaximumTimeout),
        LimitBytes = read.Rate("akkakv.hints.limit-bytes", 64 * 1024),
        BytesPerSecond = read.Bytes("akkakv.hints.bytes-per-second", 64 * 1024, long.MaxValue),
        WindowBytes = (int)read.Bytes("akkakv.hints.window-bytes", 4096, 1024 * 1024),
        Interval = read.Duration("akkakv.hints.interval", TimeSpan.FromMilliseconds(10), TimeSpan.FromMinutes(1)),
    };
}
