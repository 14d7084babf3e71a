using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Ends an upgrade by raising the version of the ring. Pure.</summary>
/// <remarks>
/// A member that is down does not count with the version that it last ran, because a rollback begins by stopping a node, and that node
/// could then not start again. A majority of votes proves nothing either, because nodes of all releases vote.
/// </remarks>
/// <param name="target">The version to reach.</param>
/// <param name="runningVersionOf">The version of a member's release; null unless the member is known to be running.</param>
internal sealed class Finalization(ClusterVersion target, Func<ReplicaId, ClusterVersion?> runningVersionOf)
{
    /// <summary>The names of lost members, whose version does not matter.</summary>
    public IReadOnlyCollection<string> Without { get; init; } = [];

    /// <summary>Gives a new cluster's ring the highest version that all of its members support, but at least the minimum.</summary>
    public static RingDocument OfFirstRing(RingDocument first, Func<ReplicaId, ClusterVersion> versionOf)
    {
        var lowest = first.Members.Min(member => versionOf(member.ReplicaId));
        return first.WithVersion((ClusterVersion)Math.Clamp((int)lowest, (int)ClusterVersions.Minimum, (int)ClusterVersions.Current));
    }

    /// <summary>The finalized ring; null if it is already finalized.</summary>
    /// <exception cref="RingChangeException">A member is not known to run a suitable release.</exception>
    public RingDocument? Apply(RingDocument ring)
    {
        if (ring.Version >= target) return null;
        var members = ring.Members.Where(member => member.IsPresent).ToList();
        if (Without.FirstOrDefault(name => !members.Exists(member => member.Name == name)) is { } unknown)
            throw new RingChangeException($"Cannot finalize the upgrade without '{unknown}', which is not a member.");
        if (BlockersOf(ring) is { Count: > 0 } blockers)
        {
            var alternative = UpgradeHold.Applies(ring) ? " To leave out one that is permanently lost, add --without NAME." : "";
            throw new RingChangeException(
                $"Cannot finalize the upgrade: {string.Join("; ", blockers)}. "
                + $"Retry when every member is up and runs version {ClusterVersions.NameOf(target)} or later.{alternative}");
        }

        var upgraded = members.Count(member => runningVersionOf(member.ReplicaId) >= target);
        if (upgraded <= members.Count / 2)
        {
            throw new RingChangeException(
                $"Cannot finalize the upgrade: only {upgraded} of the {members.Count} members are up. If the others are permanently "
                + "lost, run 'akkakv cluster recover'.");
        }

        return ring.WithVersion(target) with { Epoch = ring.Epoch + 1 };
    }

    /// <summary>One clause for each member that prevents the finalization.</summary>
    public List<string> BlockersOf(RingDocument ring) =>
        ring.Version >= target ? [] : [.. ring.Members.Where(member => member.IsPresent).Select(BlockerOf).OfType<string>()];

    public UpgradeStatus Describe(RingDocument ring) => new()
    {
        Finalized = ring.Version >= target,
        Version = ClusterVersions.NameOf(target),
        FinalizedVersion = ClusterVersions.NameOf(ring.Version),
        Waiting =
        [
            .. VersionGate.All.Where(gate => !gate.IsOpenIn(ring))
                .Select(gate => new WaitingFeatureInfo { Name = gate.Name, Description = gate.Description }),
        ],
        Blockers = BlockersOf(ring),
    };

    private string? BlockerOf(RingMember member)
    {
        if (runningVersionOf(member.ReplicaId) is { } version) return version >= target ? null : $"{member.Name} runs an earlier release";
        return Without.Contains(member.Name) ? null : $"{member.Name} is unreachable, so its version is unknown";
    }
}
