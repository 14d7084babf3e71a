using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reports the consumers that have used up half of their feed's retention. Pure.</summary>
internal static class FeedFindings
{
    /// <summary>An idle consumer renews its checkpoints at least this often.</summary>
    private const double IdleLagSeconds = 65;

    public static IEnumerable<Finding> Of(ClusterView view) =>
        from feed in view.Feeds
        from consumer in feed.Consumers
        where consumer.LagSeconds > Math.Max(IdleLagSeconds, feed.CoveredSeconds / 2)
        select new Finding(
            "consumer-behind", consumer.Name,
            FormattableString.Invariant(
                $"The consumer '{consumer.Name}' is {consumer.LagSeconds / 60:N0} min behind, and its feed keeps changes for ")
            + FormattableString.Invariant($"{feed.CoveredSeconds / 60:N0} min. Beyond that, it must list all keys again."),
            "Start it, check its log for a failing handler, or raise the feed's retention and size. If it is no longer needed, delete "
            + $"the keys under {Findings.Quoted($"{ConsumerKeys.Prefix}{consumer.Name}/")}.");
}
