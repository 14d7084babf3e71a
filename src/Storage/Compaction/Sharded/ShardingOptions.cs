namespace AkkaKv.Storage;

/// <summary>
/// Selects sharded compaction, for keys that start with a uniformly distributed hash of eight bytes. Tables are cut at power-of-two
/// boundaries of the hash and tiered within each range. It writes less than leveled compaction, and dropping an aligned range mostly
/// deletes whole files. In return, a lookup checks more Bloom filters. Other keys remain correct, but are compacted less efficiently.
/// </summary>
public sealed record ShardingOptions
{
    /// <summary>
    /// The number of ranges that the application drops as units, a power of two from 1 to 65,536. Tables are cut at their boundaries as
    /// soon as the pieces would reach <see cref="MinimumTableBytes"/>. Default 256.
    /// </summary>
    public int Partitions { get; init; } = 256;

    /// <summary>The smallest table that is worth cutting at a partition boundary, at least 1 byte. Default 1 MiB.</summary>
    public long MinimumTableBytes { get; init; } = 1 << 20;

    /// <summary>
    /// The reclaimable bytes per live byte at which the ranges with the most garbage are compacted, from 0.1 to 10. Higher values write
    /// less and use more disk. The limit is halved while no writes arrive. Default 0.45.
    /// </summary>
    public double GarbageLimit { get; init; } = 0.45;

    /// <summary>Work that examines every table is shared by one step, such as a merge, for each this many tables.</summary>
    internal int TablesPerStep { get; init; } = 256;

    internal int StepsFor(int tables) => Math.Max(1, tables / TablesPerStep);
}
