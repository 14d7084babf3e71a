using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Finds a collection whose key a rule change would make ordinary. Used on an event loop.</summary>
/// <remarks>Collections with pages are found through their anchors. Finding the others takes a listing of all affected keys.</remarks>
/// <param name="engine">The node's transactions.</param>
/// <param name="ring">A ring with <see cref="RingDocument.DeferredRules"/>.</param>
internal sealed class CollectionSearch(TransactionEngine engine, RingDocument ring)
{
    private readonly ConflictPolicies _before = new(ring.ConflictRules);
    private readonly ConflictPolicies _after = new(ring.DeferredRules!.Rules);

    /// <summary>Why the keys cannot become ordinary; null if no reason was found.</summary>
    /// <param name="listingTime">How long to list keys before giving up without a finding; null to list them all.</param>
    public async Task<string?> FindObstacleAsync(TimeSpan? listingTime = null)
    {
        if (await SearchAnchorsAsync().ConfigureAwait(false) is { } large) return large;
        var deadline = engine.Environment.Now + (long?)listingTime?.TotalMilliseconds ?? long.MaxValue;
        var prefixes = RuleChange.PendingPrefixes(ring).Select(prefix => prefix.AsMemory()).Where(BecomesOrdinary);
        foreach (var prefix in prefixes.Distinct(KeyComparer.Instance))
        {
            if (await SearchKeysAsync(prefix, deadline).ConfigureAwait(false) is { } small) return small;
        }

        return null;
    }

    private static string Obstacle(ReadOnlyMemory<byte> key) =>
        $"A Redis collection needs a strong key, and {TransactionEvaluator.Describe(key)} holds one. Delete or rename it first.";

    private static string Failure(ClientReply reply) =>
        $"The keys cannot be checked for Redis collections. {((RequestFailure)reply).Message}";

    private bool BecomesOrdinary(ReadOnlyMemory<byte> key) => _before.IsStrong(key.Span) && !_after.IsStrong(key.Span);

    private async Task<string?> SearchAnchorsAsync()
    {
        var from = ReadOnlyMemory<byte>.Empty;
        do
        {
            var reply = await engine.Environment.Cluster.SendAsync(PageSweeper.ListAnchors(from)).ConfigureAwait(false);
            if (reply is not KeyPage page) return Failure(reply);
            foreach (var anchor in page.Rows.Where(anchor => BecomesOrdinary(anchor.Row.Value)))
            {
                if (!await PageSweeper.HasLostHeadAsync(engine, anchor).ConfigureAwait(false)) return Obstacle(anchor.Row.Value);
            }

            from = page.Next;
        }
        while (!from.IsEmpty);
        return null;
    }

    private async Task<string?> SearchKeysAsync(ReadOnlyMemory<byte> prefix, long deadline)
    {
        var list = new ListKeys { Prefix = prefix, OmitsValues = true, ReturnsHeads = true, R = Consistency.Quorum };
        do
        {
            var reply = await engine.Environment.WaitingCluster.SendAsync(list).ConfigureAwait(false);
            if (reply is not KeyPage page) return Failure(reply);
            if (page.Rows.FirstOrDefault(row => CollectionAccess.IsHead(row.Row) && BecomesOrdinary(row.Key)) is { } head)
                return Obstacle(head.Key);
            list = list with { From = page.Next };
        }
        while (!list.From.IsEmpty && engine.Environment.Now < deadline);
        return null;
    }
}
