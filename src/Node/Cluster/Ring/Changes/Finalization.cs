using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Ends an upgrade by making the ring require every <see cref="UpgradeLevel"/> of this release. Pure.</summary>
/// <remarks>
/// Other features count a member that is down with the version that it last ran. Finalization does not, because a rollback begins by
/// stopping a node, and that node could then not start again.
/// </remarks>
/// <param name="supports">Whether a node last reported a feature.</param>
/// <param name="isRunning">Whether a member is known to be running.</param>
internal sealed class Finalization(Func<ReplicaId, NodeFeature, bool> supports, Func<ReplicaId, bool> isRunning)
{
    /// <summary>Adds to a new cluster's ring the levels that all of its members support.</summary>
    public static RingDocument OfFirstRing(RingDocument first, Func<ReplicaId, NodeFeature, bool> supports) =>
        Requiring(first, UpgradeLevel.All.TakeWhile(level => first.Members.All(member => supports(member.ReplicaId, level.Feature))));

    /// <summary>The finalized ring; null if it is already finalized.</summary>
    /// <exception cref="RingChangeException">A member is not known to run this release.</exception>
    public RingDocument? Apply(RingDocument ring)
    {
        if (IsFinalized(ring)) return null;
        var blockers = BlockersOf(ring);
        if (blockers.Count > 0)
        {
            throw new RingChangeException(
                $"Cannot finalize the upgrade: {string.Join("; ", blockers)}. "
                + $"Retry when every member is up and runs version {UpgradeLevel.Latest.Version}.");
        }

        return Requiring(ring, UpgradeLevel.All) with { Epoch = ring.Epoch + 1 };
    }

    public UpgradeStatus Describe(RingDocument ring) => new()
    {
        Finalized = IsFinalized(ring),
        Version = UpgradeLevel.Latest.Version,
        FinalizedVersion = UpgradeLevel.Of(ring)?.Version,
        Waiting =
        [
            .. GatedFeature.All.Where(feature => !feature.IsEnabledIn(ring))
                .Select(feature => new WaitingFeatureInfo { Name = feature.Name, Description = feature.Description }),
        ],
        Blockers = IsFinalized(ring) ? [] : BlockersOf(ring),
    };

    private static bool IsFinalized(RingDocument ring) => UpgradeLevel.Of(ring) == UpgradeLevel.Latest;

    private static RingDocument Requiring(RingDocument ring, IEnumerable<UpgradeLevel> levels) =>
        levels.Aggregate(ring, (next, level) => next.Needing(level.Feature));

    private List<string> BlockersOf(RingDocument ring) =>
        [.. ring.Members.Where(member => member.IsPresent).Select(BlockerOf).OfType<string>()];

    private string? BlockerOf(RingMember member)
    {
        if (!isRunning(member.ReplicaId)) return $"{member.Name} is unreachable, so its version is unknown";
        return supports(member.ReplicaId, UpgradeLevel.Latest.Feature) ? null : $"{member.Name} runs an earlier release";
    }
}
