namespace AkkaKv.Node;

/// <summary>A node to which a plan moves data.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Partitions">The number of partitions that it receives.</param>
/// <param name="Limits">Null if it is down, or its release does not report them.</param>
internal sealed record PlannedReceiver(string Name, int Partitions, TransferLimitsInfo? Limits)
{
    public static Task<PlannedReceiver[]> GatherAsync(RingPlan plan, MemberReports reports) =>
        Task.WhenAll(plan.Copies.CountBy(copy => copy.Target).Select(async copies =>
        {
            var member = plan.After.Members[copies.Key];
            return new PlannedReceiver(member.Name, copies.Value, await reports.TransferLimitsAsync(member).ConfigureAwait(false));
        }));

    /// <summary>In bytes per second. The assumed limit applies to receivers that have not reported theirs.</summary>
    public static long LowestRateLimit(IEnumerable<PlannedReceiver> receivers, long assumed) =>
        receivers.Min(receiver => receiver.Limits is { } limits ? limits.BytesPerSecond : assumed) ?? long.MaxValue;

    /// <summary>Names the receivers whose disks may be too small; null if there are none.</summary>
    public static string? SpaceWarning(IEnumerable<PlannedReceiver> receivers, PartitionSize partition)
    {
        var shortages = string.Join(' ',
            from receiver in receivers
            let needed = receiver.Partitions * partition.Bytes
            let available = receiver.Limits?.AvailableBytes
            where available < needed
            select FormattableString.Invariant(
                $"{receiver.Name} will receive about {needed:N0} bytes before compression, but has space for {available:N0}."));
        return shortages.Length == 0 ? null : $"{shortages} Add disk space or lower the node's weight, or the move may stall.";
    }
}
