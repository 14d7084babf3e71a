using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// A format or a message that the previous release cannot read. Nodes use it only once the operator has finalized the upgrade, so that the
/// cluster can be rolled back until then. They always accept it, because rings spread gradually.
/// </summary>
/// <remarks>The next release deletes the gate, and the code for a closed one. A test fails until it has.</remarks>
/// <param name="Name">A stable identifier, which the status API reports.</param>
/// <param name="Version">The version that opens the gate.</param>
/// <param name="Description">A capitalized noun phrase that names the feature for an operator.</param>
internal sealed record VersionGate(string Name, ClusterVersion Version, string Description)
{
    public static VersionGate MergeableHistory { get; } =
        new("mergeable-history", ClusterVersion.Version060, "Keeping the history of counters, sets and maps through deletes and expiry");

    public static VersionGate InitialExpiry { get; } =
        new("initial-expiry", ClusterVersion.Version060, "A time to live that applies only to a new counter, set or map");

    public static VersionGate CheckedCursors { get; } =
        new("checked-cursors", ClusterVersion.Version060, "Rejecting the cursor of another listing");

    public static VersionGate ConditionUnlocks { get; } =
        new("condition-unlocks", ClusterVersion.Version060, "Releasing the lock of a failed conditional write before it expires");

    public static ImmutableArray<VersionGate> All { get; } = [MergeableHistory, InitialExpiry, CheckedCursors, ConditionUnlocks];

    public bool IsOpenIn(RingDocument ring) => ring.Version >= Version;
}
