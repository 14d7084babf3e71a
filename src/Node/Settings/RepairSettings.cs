using System.Numerics;

namespace AkkaKv.Node;

/// <summary>How a node compares its records with those of other owners.</summary>
public sealed record RepairSettings
{
    /// <summary>False if the node keeps no hash tree and runs no exchanges.</summary>
    public required bool IsEnabled { get; init; }

    /// <summary>The node compares each partition that it owns with one other owner once in this time.</summary>
    public required TimeSpan Interval { get; init; }

    /// <summary>The rate in bytes per second at which the exchanges that this node starts send and receive, together.</summary>
    public required long BytesPerSecond { get; init; }

    /// <summary>
    /// The rate in bytes per second at which the node reads rows for exchanges, its own and those of its peers, and for checks of its hash
    /// tree.
    /// </summary>
    public required long ReadBytesPerSecond { get; init; }

    /// <summary>The time in which the node checks all leaves of its hash tree against the rows once.</summary>
    public required TimeSpan ScrubInterval { get; init; }

    /// <summary>The binary logarithm of the number of leaves.</summary>
    public required int LeafBits { get; init; }

    internal static RepairSettings Read(SettingsReader read)
    {
        var leaves = read.Number("akkakv.repair.leaves", 65536, 1 << LeafShape.SliceBits);
        if (!BitOperations.IsPow2(leaves)) read.Fail("akkakv.repair.leaves", $"is {leaves}; it must be a power of two");
        return new RepairSettings
        {
            IsEnabled = read.Switch("akkakv.repair.enabled"),
            Interval = read.Duration("akkakv.repair.interval", TimeSpan.FromMilliseconds(100), TimeSpan.FromDays(30)),
            BytesPerSecond = read.Bytes("akkakv.repair.bytes-per-second", 1024, long.MaxValue),
            ReadBytesPerSecond = read.Bytes("akkakv.repair.read-bytes-per-second", 65536, long.MaxValue),
            ScrubInterval = read.Duration("akkakv.repair.scrub-interval", TimeSpan.FromSeconds(1), TimeSpan.FromDays(365)),
            LeafBits = BitOperations.Log2((uint)leaves),
        };
    }
}
