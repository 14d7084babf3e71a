namespace AkkaKv.Node;

/// <summary>Estimates how long a ring change takes, before any rate has been measured. Pure.</summary>
/// <remarks>The costs are typical of a small server with an SSD and a network of at least 1 Gbit/s.</remarks>
internal static class MoveEstimate
{
    /// <summary>The votes on the three phases of a move, and the final handoff.</summary>
    private const double FixedSeconds = 1.5;

    /// <summary>The syncs that end the transfer and the handoff of each partition.</summary>
    private const double SecondsPerPartition = 0.005;

    /// <summary>The additional syncs for a partition that is large enough to be ingested as a table.</summary>
    private const double SecondsPerTable = 0.02;
    private const double SecondsPerRow = 4e-6;
    private const double IdleBytesPerSecond = 200e6;
    private const double AssumedRowBytes = 250;

    private static readonly TimeSpan Longest = TimeSpan.FromDays(3650);

    /// <summary>The time in which a saturated node receives some data.</summary>
    /// <param name="bytes">The size of the data.</param>
    /// <param name="rows">Its number of rows; null if that is unknown.</param>
    /// <param name="limit">The configured limit, in bytes per second.</param>
    public static TimeSpan UnderLoad(double bytes, double? rows, long limit)
    {
        var idleSeconds = ((rows ?? bytes / AssumedRowBytes) * SecondsPerRow) + (bytes / IdleBytesPerSecond);
        var seconds = Math.Max(idleSeconds / TimeShares.BusyShareOf(WorkClass.Move), bytes / limit);
        return TimeSpan.FromSeconds(Math.Min(seconds, Longest.TotalSeconds));
    }

    /// <summary>The time until the busiest node has sent or received all of its partitions.</summary>
    /// <param name="plan">The change.</param>
    /// <param name="partition">The size of one partition.</param>
    /// <param name="limit">The configured limit for each receiver, in bytes per second.</param>
    /// <param name="share">The share of a node's time that the client load leaves for moves.</param>
    public static TimeSpan Of(RingPlan plan, PartitionSize partition, long limit, double share)
    {
        var copies = plan.Copies.ToList();
        if (copies.Count == 0) return TimeSpan.Zero;
        var received = copies.CountBy(copy => copy.Target).Max(node => node.Value);
        var busiest = copies.SelectMany(copy => new[] { copy.Source, copy.Target }).CountBy(node => node).Max(node => node.Value);
        var idleSeconds = SecondsPerPartition + (partition.Rows * SecondsPerRow) + (partition.Bytes / IdleBytesPerSecond);
        if (partition.Bytes >= new LoadLimits().MinimumTableBytes) idleSeconds += SecondsPerTable;
        var seconds = Math.Max(busiest * idleSeconds / share, received * (double)partition.Bytes / limit);
        return TimeSpan.FromSeconds(Math.Min(FixedSeconds + seconds, Longest.TotalSeconds));
    }
}
