using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Builds the ring with which a restore begins: it has the backup's declarations, and a higher revision floor. Pure.</summary>
internal static class RestoreRing
{
    /// <summary>JavaScript clients read fencing tokens exactly up to this value, and ballots stay within their counters.</summary>
    private const long MaximumRevisionFloor = 1L << 53;

    /// <param name="ring">The current ring.</param>
    /// <param name="request">The restore.</param>
    /// <param name="now">The current time.</param>
    /// <param name="minimumToken">The configured minimum fencing token.</param>
    /// <exception cref="RingChangeException">The restore cannot begin.</exception>
    public static RingDocument Of(RingDocument ring, RestoreRequest request, DateTimeOffset now, long minimumToken)
    {
        if (ring.Partitions.Any(partition => partition.Phase != MovePhase.None))
            throw new RingChangeException("A restore cannot begin while partitions are moving. Wait until 'akkakv cluster moves' is done.");
        if (ring.DeferredRules is not null)
            throw new RingChangeException("A restore cannot begin while strong keys are becoming ordinary. Retry when that is done.");
        RestoreUsers.RequireProtection(ring, request);
        var next = ring.Needing(NodeFeature.Restore) with
        {
            Epoch = ring.Epoch + 1,
            RevisionFloor = Math.Max(ring.RevisionFloor, RevisionFloorOf(request, now, minimumToken)),
        };
        next = RuleEdits(ring, request).Where(edit => !Weakens(ring, edit)).Aggregate(next, RuleChange.Apply);
        next = FeedEdits(ring, request).Aggregate(next, (before, edit) => edit.ApplyTo(before));
        next = IndexEdits(ring, request).Aggregate(next, (before, edit) => edit.ApplyTo(before));
        // Owners then reject coordinators that still use the old floor or a register that they cached earlier.
        return RuleChange.Fenced(next);
    }

    /// <summary>The backup's rules that are not applied, because applications may depend on the keys being strong.</summary>
    public static IEnumerable<RuleEdit> SkippedRules(RingDocument ring, RestoreRequest request) =>
        RuleEdits(ring, request).Where(edit => Weakens(ring, edit));

    /// <summary>A revision above any that the source cluster can have issued by now, also after the backup.</summary>
    /// <remarks>
    /// A recovery or a restore of the source raises its floor to the clock in microseconds, or by the gap. Adding the backup's age keeps
    /// the floor rising when one backup is restored to one cluster after another, even if its revisions are ahead of the clock.
    /// </remarks>
    private static long RevisionFloorOf(RestoreRequest request, DateTimeOffset now, long minimumToken)
    {
        var age = Math.Max(0, (long)(now - request.TakenAt).TotalMicroseconds);
        var highest = Math.Min(Math.Max(request.HighestRevision, request.Source.RevisionFloor), MaximumRevisionFloor);
        var floor = Math.Max(highest + age, minimumToken + RingRecovery.RevisionAt(now)) + RingRecovery.RevisionGap;
        return floor <= MaximumRevisionFloor
            ? floor
            : throw new RingChangeException("The backup's revisions cannot be raised any further. Move the data with export and import.");
    }

    /// <summary>The edits that give the restored keys the rules that they had in the backup.</summary>
    private static List<RuleEdit> RuleEdits(RingDocument ring, RestoreRequest request)
    {
        var prefix = request.Prefix;
        var edits = request.Source.ConflictRules
            .Where(rule => rule.Prefix.Length > prefix.Length && rule.Prefix.AsSpan().StartsWith(prefix.AsSpan()))
            // A strong rule must be in place before a shorter prefix changes, or its keys would be converted needlessly.
            .OrderByDescending(rule => rule.Prefix.Length)
            .Select(rule => new RuleEdit(rule.Prefix, Settled(rule.Policy)))
            .ToList();
        // The rule for the prefix itself may come from a shorter prefix, which must not change here.
        var inherited = PolicyOf(request.Source, prefix.AsSpan());
        if (inherited != PolicyOf(ring, prefix.AsSpan())) edits.Add(new RuleEdit(prefix, inherited));
        return edits;
    }

    /// <summary>Declares the backup's feeds within the restored prefix. The cluster's own feeds stay as they are.</summary>
    private static IEnumerable<FeedEdit> FeedEdits(RingDocument ring, RestoreRequest request) => request.Source.Feeds
        .Where(feed => feed.Prefix.AsSpan().StartsWith(request.Prefix.AsSpan()))
        .Where(feed => !ring.Feeds.Any(own => own.Prefix.AsSpan().SequenceEqual(feed.Prefix.AsSpan())))
        .Select(feed => new FeedEdit(feed.Prefix, feed.Retention) { LimitBytes = feed.LimitBytes });

    /// <summary>Declares the backup's indexes within the restored prefix. The cluster's own indexes keep their names.</summary>
    private static IEnumerable<IndexEdit> IndexEdits(RingDocument ring, RestoreRequest request) => request.Source.Indexes
        .Where(index => index.Prefix.AsSpan().StartsWith(request.Prefix.AsSpan()))
        .Where(index => ring.Indexes.All(own => own.Name != index.Name))
        .Select(index => new IndexEdit(index.Name, index.Prefix, index.Path));

    private static bool Weakens(RingDocument ring, RuleEdit edit) =>
        edit.Policy != ConflictPolicy.Strong && PolicyOf(ring, edit.Prefix.AsSpan()) == ConflictPolicy.Strong;

    private static ConflictPolicy PolicyOf(RingDocument ring, ReadOnlySpan<byte> prefix) =>
        Settled(new ConflictPolicies(ring.ConflictRules).Of(prefix));

    private static ConflictPolicy Settled(ConflictPolicy policy) => ConflictPolicies.IsBecoming(policy) ? ConflictPolicy.Strong : policy;
}
