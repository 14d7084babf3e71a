using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The rules for a move that replaces lost owners without waiting for other data centers. Pure.</summary>
/// <remarks>
/// <para>The new owner pulls the partition twice:</para>
/// <list type="number">
/// <item>In the <em>pending</em> phase, it reads the survivors in its own data center. It then has every write that a majority there has
/// acknowledged, so in the <em>moved</em> phase it counts toward that data center's quorums.</item>
/// <item>In the <em>moved</em> phase, it <em>reconciles</em> the partition with all survivors, and settles the strong keys. Until then it
/// may lack a write that only the lost owner and remote ones have acknowledged, so cluster-wide quorums still need the old owners.</item>
/// </list>
/// <para>The ring does not record that a move is of this kind, so <see cref="AppliesTo"/> must stay true until the move ends or starts
/// over. It does because features are never removed, lost members never return, and a change of location restarts the move
/// (<see cref="Restarted"/>) or is rejected. Becoming true during a move only adds the second pull.</para>
/// </remarks>
internal static class LocalRebuild
{
    /// <summary>True if a partition spans data centers, and its move only replaces lost owners, each within its data center.</summary>
    public static bool AppliesTo(RingDocument ring, Partition partition)
    {
        if (partition.Phase == MovePhase.None || !partition.Survivors.IsEmpty) return false;
        if (partition.Owners.All(owner => DataCenterOf(owner) == DataCenterOf(partition.Owners[0]))) return false;
        var departures = partition.Owners.Except(partition.Next).ToList();
        return departures.Count > 0 && departures.TrueForAll(owner => !ring.Members[owner].IsPresent)
            && DataCentersOf(departures).SequenceEqual(DataCentersOf(RingMoves.ArrivalsOf(partition)));

        string DataCenterOf(int index) => ring.Members[index].DataCenter;
        IEnumerable<string> DataCentersOf(IEnumerable<int> indexes) => indexes.Select(DataCenterOf).Order(StringComparer.Ordinal);
    }

    /// <summary>True during the first pull.</summary>
    public static bool IsCopying(RingDocument ring, Partition partition) =>
        partition.Phase == MovePhase.Pending && AppliesTo(ring, partition);

    /// <summary>True during the second pull.</summary>
    public static bool IsReconciling(RingDocument ring, Partition partition) =>
        partition.Phase == MovePhase.Moved && AppliesTo(ring, partition);

    /// <summary>The sources of the first pull; null if all local copies of a write may be lost, so that it needs remote ones.</summary>
    public static ImmutableArray<int>? LocalSourcesOf(RingDocument ring, Partition partition, int arrival)
    {
        var local = RingCopies.In(ring, partition.Owners, ring.Members[arrival].DataCenter).ToList();
        ImmutableArray<int> survivors = [.. local.Where(owner => ring.Members[owner].IsPresent)];
        return 2 * survivors.Length >= local.Count ? survivors : null;
    }

    /// <summary>The ring's partitions, with the first pulls starting over in the next epoch.</summary>
    public static ImmutableArray<Partition> Restarted(RingDocument ring) =>
    [
        .. ring.Partitions.Select(partition => IsCopying(ring, partition) ? partition with { ChangedInEpoch = ring.Epoch + 1 } : partition),
    ];
}
