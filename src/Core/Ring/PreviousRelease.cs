using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>The feature numbers that version 0.5.0 expects during a rolling upgrade. This release sends them, but reads none.</summary>
internal static class PreviousRelease
{
    /// <summary>A test fails once <see cref="ClusterVersions.Minimum"/> has passed it, so that this type is then deleted.</summary>
    public const ClusterVersion Version = ClusterVersion.Version050;

    /// <summary>Without it, its nodes reject a ring in which a partition has more or fewer owners than N.</summary>
    public const NodeFeature UnevenOwners = (NodeFeature)1;

    /// <summary>Without it, its nodes send a client no record above the size limit.</summary>
    public const NodeFeature MergedRecords = (NodeFeature)4;

    /// <summary>Without it, its clients send no password.</summary>
    public const NodeFeature Logins = (NodeFeature)13;

    /// <summary>Its nodes reject a peer that lacks one of these, or do without the capability.</summary>
    public static ImmutableArray<NodeFeature> PeerCapabilities { get; } =
    [
        .. new[] { 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 15, 17, 18, 20, 21, 25, 26, 30, 31, 32, 33, 34, 36, 44, 46, 47, 49, 50, 51 }
            .Select(number => (NodeFeature)number),
    ];
}
