using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>How a node keeps hints for other nodes and hands them off.</summary>
public sealed record HintSettings
{
    /// <summary>An owner that has not acknowledged a write for this long, nor by the write's deadline, gets a hint.</summary>
    public required TimeSpan After { get; init; }

    /// <summary>
    /// While a write has fewer than W acknowledgements, a stand-in replaces an owner that has not acknowledged for this long.
    /// </summary>
    public required TimeSpan StandInAfter { get; init; }

    /// <summary>
    /// The limit in bytes for hints and for the records that they refer to. Beyond it, the hints of a partition are collapsed into one
    /// entry.
    /// </summary>
    public required long LimitBytes { get; init; }

    /// <summary>The rate in bytes per second at which the node hands off records, to all targets together.</summary>
    public required long BytesPerSecond { get; init; }

    /// <summary>The limit for the bytes in flight to one target.</summary>
    public required int WindowBytes { get; init; }

    /// <summary>How often the node checks whether it can hand off anything.</summary>
    public required TimeSpan Interval { get; init; }

    internal static HintSettings Read(SettingsReader read) => new()
    {
        After = read.Duration("akkakv.hints.after", TimeSpan.FromMilliseconds(10), TimeSpan.FromMinutes(1)),
        StandInAfter = read.Duration("akkakv.hints.stand-in-after", TimeSpan.FromMilliseconds(10), RequestLimits.MaximumTimeout),
        LimitBytes = read.Bytes("akkakv.hints.limit-bytes", 64 * 1024, long.MaxValue),
        BytesPerSecond = read.Bytes("akkakv.hints.bytes-per-second", 64 * 1024, long.MaxValue),
        WindowBytes = (int)read.Bytes("akkakv.hints.window-bytes", 4096, 1024 * 1024),
        Interval = read.Duration("akkakv.hints.interval", TimeSpan.FromMilliseconds(10), TimeSpan.FromMinutes(1)),
    };
}
