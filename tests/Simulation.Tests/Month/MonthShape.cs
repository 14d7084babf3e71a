namespace AkkaKv.Simulation.Tests;

/// <summary>The size and length of a long run. Time is compressed: an hour of the cluster's life is a second of virtual time.</summary>
/// <param name="Nodes">The initial members, in three data centers of three racks each.</param>
/// <param name="Partitions">The partition count, which is pinned to limit the cost of a run.</param>
/// <param name="Days">The length of the run.</param>
internal sealed record MonthShape(int Nodes, int Partitions, int Days)
{
    public const int DataCenters = 3;
    public const int Racks = 3;

    /// <summary>In virtual milliseconds, like the other periods.</summary>
    public const int Hour = 1_000;

    public const int Day = 24 * Hour;

    /// <summary>The setting <c>akkakv.cluster.replace-after</c>.</summary>
    public const int ReplaceAfter = Hour / 2;

    /// <summary>Clients delete a key of every partition at the start of each interval, and the purges are judged at its end.</summary>
    public const int Interval = 8 * Hour;

    public int Intervals => Days * Day / Interval;

    /// <summary>Enough for all replacements and joins.</summary>
    public int Spares => DataCenters * (4 + (Days / 3));
}
