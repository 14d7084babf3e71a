using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>
/// The stored formats and messages of a release. A ring has the version for which it was last finalized, and a node reports that of its
/// release. Both list it, with all earlier ones, among their features. The numbers are part of the disk and wire formats.
/// </summary>
internal enum ClusterVersion
{
    None = 0,
    Version030 = 100,
    Version040 = 101,
    Version050 = 102,
    Version060 = 103,
}

/// <summary>The versions that this release works with, and their encoding as features.</summary>
internal static class ClusterVersions
{
    /// <summary>The previous release. Nodes serve no ring of an earlier version, and accept no peer of an earlier release.</summary>
    public const ClusterVersion Minimum = ClusterVersion.Version050;

    public const ClusterVersion Current = ClusterVersion.Version060;

    private const ClusterVersion First = ClusterVersion.Version030;

    /// <summary>What every node of this release reports to its peers.</summary>
    public static ImmutableArray<NodeFeature> NodeHello { get; } = [.. PreviousRelease.PeerCapabilities, .. FeaturesOf(Current)];

    public static ImmutableArray<NodeFeature> ClientHello { get; } = [PreviousRelease.MergedRecords, NodeFeature.IdleClientLanes];

    public static ImmutableArray<NodeFeature> ClientWelcome { get; } = [PreviousRelease.Logins, .. FeaturesOf(Current)];

    /// <summary>The highest version in a list of features. It may be that of a later release.</summary>
    public static ClusterVersion Of(ImmutableArray<NodeFeature> features)
    {
        var highest = ClusterVersion.None;
        foreach (var feature in features)
        {
            var version = (ClusterVersion)feature;
            if (version >= First && version > highest) highest = version;
        }

        return highest;
    }

    /// <summary>The features that stand for a version.</summary>
    public static IEnumerable<NodeFeature> FeaturesOf(ClusterVersion version) =>
        Enumerable.Range((int)First, Math.Max(0, version - First + 1)).Select(number => (NodeFeature)number);

    /// <summary>False for a feature or a version that a later release has added.</summary>
    public static bool IsKnown(NodeFeature feature) =>
        feature <= NodeFeature.RequiresLogin || (ClusterVersion)feature is >= First and <= Current;

    /// <summary>The release that introduced a version, such as 0.6.0.</summary>
    public static string NameOf(ClusterVersion version) => version switch
    {
        ClusterVersion.None => "0.2.0 or earlier",
        ClusterVersion.Version030 => "0.3.0",
        ClusterVersion.Version040 => "0.4.0",
        ClusterVersion.Version050 => "0.5.0",
        ClusterVersion.Version060 => "0.6.0",
        _ => $"later than {NameOf(Current)}",
    };
}
