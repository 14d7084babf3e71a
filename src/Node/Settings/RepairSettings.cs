using System.Numerics;

namespace AkkaKv.Node;

/// <summary>Anti-entropy settings: how a node compares its records with other replicas.</summary>
internal sealed record RepairSettings
{
    private const string NetworkRateKey = "akkakv.repair.bytes-per-second";
    private const string ReadRateKey = "akkakv.repair.read-bytes-per-second";

    /// <summary>False if the node maintains no Merkle trees and runs no exchanges.</summary>
    public required bool IsEnabled { get; init; }

    /// <summary>How often the node compares each of its partitions with one other replica.</summary>
    public required TimeSpan Interval { get; init; }

    /// <summary>The rate limit, in bytes per second, for traffic in both directions in the exchanges that this node starts.</summary>
    public required long BytesPerSecond { get; init; }

    /// <summary>
    /// The rate limit, in bytes per second, for reading rows for exchanges (started by this node or by peers) and for verifying Merkle
    /// trees.
    /// </summary>
    public required long ReadBytesPerSecond { get; init; }

    /// <summary>How often the node verifies every Merkle tree leaf against the stored rows.</summary>
    public required TimeSpan ScrubInterval { get; init; }

    /// <summary>The base-2 logarithm of the number of leaves.</summary>
    public required int LeafBits { get; init; }

    /// <summary>The data per leaf from which a node divides its leaves (<see cref="SubleafPlan"/>).</summary>
    internal long LeafLimitBytes { get; init; }

    /// <summary>True if <see cref="BytesPerSecond"/> is automatic, and grows with the data (<see cref="ScaledRateLimiter"/>).</summary>
    internal bool ScalesNetworkRate { get; init; }

    /// <summary>True if <see cref="ReadBytesPerSecond"/> is automatic, and grows with the data.</summary>
    internal bool ScalesReadRate { get; init; }

    internal static RepairSettings Read(SettingsReader read)
    {
        var leaves = read.Number("akkakv.repair.leaves", 65536, 1 << LeafShape.SliceBits);
        if (!BitOperations.IsPow2(leaves)) read.Fail("akkakv.repair.leaves", $"is {leaves}; it must be a power of two");
        return new RepairSettings
        {
            IsEnabled = read.Switch("akkakv.repair.enabled"),
            Interval = read.Duration("akkakv.repair.interval", TimeSpan.FromMilliseconds(100), TimeSpan.FromDays(30)),
            BytesPerSecond = read.BytesOrAutomatic(NetworkRateKey, 1024, long.MaxValue) ?? (4 << 20),
            ScalesNetworkRate = read.IsAutomatic(NetworkRateKey),
            ReadBytesPerSecond = read.BytesOrAutomatic(ReadRateKey, 65536, long.MaxValue) ?? (32 << 20),
            ScalesReadRate = read.IsAutomatic(ReadRateKey),
            ScrubInterval = read.Duration("akkakv.repair.scrub-interval", TimeSpan.FromSeconds(1), TimeSpan.FromDays(365)),
            LeafBits = BitOperations.Log2((uint)leaves),
            LeafLimitBytes = read.Bytes("akkakv.repair.leaf-bytes", 0, 1L << 40),
        };
    }
}
