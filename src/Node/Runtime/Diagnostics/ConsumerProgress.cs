using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>How far the slowest range of a consumer has come. Times are Unix seconds. Pure.</summary>
/// <param name="Prefix">The consumer's prefix.</param>
/// <param name="DeliveredThrough">The time up to which all ranges have their changes.</param>
/// <param name="ListingRanges">The number of ranges that have yet to receive their existing keys.</param>
/// <param name="UnknownSince">
/// When this node first found a waiting range that does not record since when; null if there is none. Its checkpoint is missing, or is from
/// another cluster or a worker of 0.5.0.
/// </param>
internal sealed record ConsumerProgress(string Prefix, long DeliveredThrough, int ListingRanges, long? UnknownSince)
{
    /// <summary>Summarizes the stored checkpoints of a consumer, of which there must be at least one.</summary>
    public static ConsumerProgress Of(IReadOnlyList<ConsumerCheckpoint> checkpoints, Guid cluster, long now, ConsumerProgress? previous)
    {
        var prefix = checkpoints[0].Prefix;
        var filter = new KeyFilter(Encoding.UTF8.GetBytes(prefix), IsPrefix: true);
        var listing = Math.Max(0, checkpoints[0].Ranges - checkpoints.Count);
        var hasUnknown = listing > 0;
        var oldest = now;
        foreach (var checkpoint in checkpoints)
        {
            var token = ResumeToken.Parse(checkpoint.Token, cluster, filter) as PrefixToken;
            if (token is not null) oldest = Math.Min(oldest, token.DeliveredThrough);
            if (token is { ListFrom: null }) continue;

            // The token of a listing advances with the changes, even if the listing itself is stuck.
            listing++;
            if (checkpoint.WaitingSince is { } since) oldest = Math.Min(oldest, since);
            else hasUnknown = true;
        }

        if (!hasUnknown) return new ConsumerProgress(prefix, oldest, listing, UnknownSince: null);
        var unknownSince = previous?.UnknownSince ?? now;
        return new ConsumerProgress(prefix, Math.Min(oldest, unknownSince), listing, unknownSince);
    }

    public ConsumerInfo Describe(string name, long now) => new()
    {
        Name = name,
        Prefix = Prefix,
        LagSeconds = Math.Max(0, now - DeliveredThrough),
        ListingRanges = ListingRanges,
    };
}
