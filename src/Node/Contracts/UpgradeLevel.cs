using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// A release that added stored formats. Finalizing an upgrade makes the ring require the level's feature, which enables the release's
/// <see cref="GatedFeature"/>s and stops earlier releases from starting.
/// </summary>
internal sealed record UpgradeLevel(NodeFeature Feature, string Version)
{
    /// <summary>The levels that this release supports, oldest first.</summary>
    public static ImmutableArray<UpgradeLevel> All { get; } =
    [
        new(NodeFeature.Version030, "0.3.0"),
        new(NodeFeature.Version040, "0.4.0"),
        new(NodeFeature.Version050, "0.5.0"),
        new(NodeFeature.Version060, "0.6.0"),
    ];

    public static UpgradeLevel Latest => All[^1];

    /// <summary>The latest level that a ring requires; null if it requires none.</summary>
    public static UpgradeLevel? Of(RingDocument ring) => All.LastOrDefault(level => ring.Features.Contains(level.Feature));
}
