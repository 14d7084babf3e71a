using System.Collections.Immutable;
using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Calculates the configured and achievable replica counts for each data center, and reports under-replication. Pure.</summary>
/// <remarks>
/// The ring document holds the configured counts (<see cref="RingDocument.Replicas"/>, <see cref="RingDocument.DataCenters"/>). A
/// partition's owner list may be shorter while there are too few nodes, and every plan fills such lists when it can
/// (<see cref="RingChange"/>).
/// </remarks>
internal static class RingCopies
{
    /// <summary>The maximum replica count per data center.</summary>
    public const int Most = 100;

    /// <summary>The configured N for each data center. A single-data-center ring has one entry with an empty name.</summary>
    public static ImmutableArray<DataCenterReplicas> Wanted(RingDocument ring) =>
        ring.DataCenters.IsEmpty ? [new DataCenterReplicas("", ring.Replicas)] : ring.DataCenters;

    /// <summary>The replica count that each data center can hold with its current nodes. Omits data centers without nodes.</summary>
    public static ImmutableArray<DataCenterReplicas> Possible(RingDocument ring) =>
        [
            .. Wanted(ring).Select(desired => desired with { Replicas = Math.Min(desired.Replicas, NodesIn(ring, desired.Name)) })
                .Where(desired => desired.Replicas > 0),
        ];

    /// <summary>
    /// True if a data center has one replica beside at least two larger ones. It exists to complete majorities, and no client depends on
    /// it, so its lack of local redundancy does not count against the cluster's fault tolerance.
    /// </summary>
    public static bool IsTiebreaker(RingDocument ring, string dataCenter) =>
        ring.DataCenters.Any(desired => desired.Name == dataCenter && desired.Replicas == 1)
        && ring.DataCenters.Count(desired => desired.Replicas > 1) >= 2;

    /// <summary>Returns an error if a data center has too few nodes for the replicas that it could hold without the change.</summary>
    public static PlacementError? Validate(RingDocument ring, ImmutableArray<DataCenterReplicas> before)
    {
        var lacking = before.FirstOrDefault(desired => NodesIn(ring, desired.Name) < desired.Replicas);
        return lacking is null ? null : new TooFewNodes(lacking.Name, NodesIn(ring, lacking.Name), lacking.Replicas);
    }

    /// <summary>W and R of a ring.</summary>
    public static DefaultQuorums QuorumsOf(RingDocument ring) =>
        new(Wanted(ring).Max(desired => desired.Replicas), ring.WriteQuorum, ring.ReadQuorum);

    /// <summary>Filters owners by data center. Returns all of them if the ring has only one data center.</summary>
    public static IEnumerable<int> In(RingDocument ring, IEnumerable<int> owners, string dataCenter) =>
        owners.Where(index => ring.DataCenters.IsEmpty || ring.Members[index].DataCenter == dataCenter);

    /// <summary>True if every key has at least two owners, so data lost by one owner can be restored from another.</summary>
    public static bool AreSeveral(RingDocument ring) => ring.Replicas > 1 && ring.Partitions.All(partition => partition.Readers.Length > 1);

    /// <summary>True if every partition has, or will have after its move, as many owners as possible.</summary>
    public static bool IsComplete(RingDocument ring)
    {
        var possible = Possible(ring);
        return ring.Partitions.All(partition => IsFull(ring, possible, partition.Target));
    }

    /// <summary>True if a list has as many owners as possible.</summary>
    public static bool IsFull(RingDocument ring, ImmutableArray<DataCenterReplicas> possible, ImmutableArray<int> owners) =>
        owners.Length == possible.Sum(desired => desired.Replicas)
        && (possible.Length == 1 || possible.All(desired => In(ring, owners, desired.Name).Count() == desired.Replicas));

    /// <summary>Changes the configured replica counts without changing any partition.</summary>
    public static RingDocument Requested(RingDocument ring, ReplicasEdit edit)
    {
        var names = NamesOf(ring);
        if (edit.ByDataCenter.Keys.FirstOrDefault(name => !names.Contains(name)) is { } unknown)
        {
            throw new RingChangeException(
                $"Data center '{unknown}' has no members. Add a node there first. Known data centers: {string.Join(", ", names)}.");
        }

        // A single-data-center ring also accepts the data center name that its members use.
        var before = Wanted(ring).ToDictionary(desired => desired.Name, desired => desired.Replicas);
        int ReplicasIn(string name) => edit.ByDataCenter.TryGetValue(name, out var replicas)
            ? replicas
            : edit.Everywhere ?? before.GetValueOrDefault(name, ring.Replicas);
        return With(ring, [.. names.Select(name => new DataCenterReplicas(name, ReplicasIn(name)))]);
    }

    /// <summary>
    /// Configures data centers that have just received their first node. Each gets the highest replica count of any existing data center,
    /// so all start out equal, as in a new ring.
    /// </summary>
    public static RingDocument WithNewDataCenters(RingDocument ring)
    {
        var (names, wanted) = (NamesOf(ring), Wanted(ring));
        if (names.Length == wanted.Length) return ring;
        var most = wanted.Max(desired => desired.Replicas);
        return With(
            ring, [.. names.Select(name => wanted.FirstOrDefault(desired => desired.Name == name) ?? new DataCenterReplicas(name, most))]);
    }

    /// <summary>Drops the data centers that need no replicas and whose nodes have all left.</summary>
    public static RingDocument WithoutRetired(RingDocument ring) =>
        ring.DataCenters.Any(desired => desired.Replicas == 0) ? Numbered(ring, ring.DataCenters) : ring;

    /// <summary>
    /// Resets N to the partitions' actual owner count if a canceled change of N left it different from what the nodes allow.
    /// </summary>
    public static RingDocument AsHeld(RingDocument ring)
    {
        DataCenterReplicas Held(DataCenterReplicas desired)
        {
            var counts = ring.Partitions.Select(partition => In(ring, partition.Target, desired.Name).Count()).Distinct().ToList();
            // The retirement of this data center was canceled.
            if (desired.Replicas == 0 && NodesIn(ring, desired.Name) > 0) return desired with { Replicas = Math.Max(1, counts.Max()) };
            var isConsistent = counts[0] == Math.Min(desired.Replicas, NodesIn(ring, desired.Name)) && counts[0] > 0;
            return counts.Count > 1 || isConsistent ? desired : desired with { Replicas = counts[0] };
        }

        ImmutableArray<DataCenterReplicas> held = [.. Wanted(ring).Select(Held)];
        if (held.SequenceEqual(Wanted(ring))) return ring;
        // The canceled change had split one data center into several.
        return held.Any(desired => desired.Replicas == 0 && NodesIn(ring, desired.Name) > 0)
            ? Numbered(ring, [new DataCenterReplicas("", held.Sum(desired => desired.Replicas))])
            : Numbered(ring, held);
    }

    /// <summary>
    /// The edit that restores N in a ring recovered by the first release, or null for any other ring. That release permanently lowered N to
    /// the number of remaining nodes but kept W and R, so the original N is W + R - 1.
    /// </summary>
    public static ReplicasEdit? Lowered(RingDocument ring)
    {
        var isLowered = ring.Epoch > RingChange.RecoveryEpochs && ring.DataCenters.IsEmpty && ring.Members.Any(member => !member.IsPresent)
            && ring.Replicas < Math.Max(ring.WriteQuorum, ring.ReadQuorum);
        return isLowered ? new ReplicasEdit(ring.WriteQuorum + ring.ReadQuorum - 1) : null;
    }

    /// <summary>Describes each under-replicated data center and the operator's next step.</summary>
    public static IEnumerable<(string DataCenter, string What, string NextStep)> Findings(RingDocument ring)
    {
        foreach (var desired in Wanted(ring))
        {
            var least = ring.Partitions.Min(
                partition => In(ring, partition.Readers, desired.Name).Count(index => ring.Members[index].IsPresent));
            if (least >= desired.Replicas) continue;
            var (where, nodes) = (desired.Name.Length == 0 ? "" : $" in data center '{desired.Name}'", NodesIn(ring, desired.Name));
            var what = Text($"Some keys have only {least} of {desired.Replicas} replicas{where}. ");
            yield return nodes < desired.Replicas
                ? (desired.Name, what + Text($"Full replication needs {desired.Replicas} nodes{where} (currently {nodes})."),
                    "Add nodes, or lower the replica count with 'akkakv cluster replicas'.")
                : (desired.Name, what + "The missing replicas are being created.", "");
        }

        var dataCenters = ring.Members.Where(member => member.TakesShare).Select(member => member.DataCenter).Distinct();
        if (!ring.DataCenters.IsEmpty || dataCenters.Count() < 2) yield break;
        yield return (
            "", "The members span several data centers, but the ring treats them as one. A data center may have no replica of some keys.",
            Text($"Run 'akkakv cluster replicas {ring.Replicas}' to keep {ring.Replicas} replicas in each data center."));
    }

    /// <summary>The ring's configured data centers, followed by any others with active members, in member order.</summary>
    private static ImmutableArray<string> NamesOf(RingDocument ring) =>
    [
        .. ring.DataCenters.Select(desired => desired.Name)
            .Concat(ring.Members.Where(member => member.TakesShare).Select(member => member.DataCenter)).Distinct(),
    ];

    private static bool IsRetiring(RingDocument ring, string dataCenter) => !ring.DataCenters.IsEmpty
        && ring.Members.Any(member => member.DataCenter == dataCenter && member.State != RingMemberState.Removed);

    private static int NodesIn(RingDocument ring, string dataCenter) =>
        ring.Members.Count(member => member.TakesShare && (ring.DataCenters.IsEmpty || member.DataCenter == dataCenter));

    private static RingDocument With(RingDocument ring, ImmutableArray<DataCenterReplicas> requested)
    {
        if (requested.FirstOrDefault(desired => desired.Replicas is < 0 or > Most) is { } wrong)
            throw new RingChangeException(Text($"The replica count must be from 1 to {Most} per data center, not {wrong.Replicas}."));
        if (requested.Select(desired => desired.Replicas).SequenceEqual(Wanted(ring).Select(desired => desired.Replicas))) return ring;
        var gone = requested.Where(desired => desired.Replicas == 0).Select(desired => desired.Name).ToList();
        if (gone.FirstOrDefault(name => NodesIn(ring, name) > 0) is { } occupied)
        {
            throw new RingChangeException(
                $"Data center '{occupied}' still has members, so it needs at least 1 replica. "
                + "To retire it, stage 'akkakv cluster leave' for each member.")
            {
                IsIncomplete = !ring.DataCenters.IsEmpty && gone.Count < requested.Length,
            };
        }

        var next = Numbered(ring, requested);
        var (before, after) = (QuorumsOf(ring), QuorumsOf(next));
        if (Wanted(ring).Any(desired => desired.Replicas > 0 && !after.MayFollow(before, desired.Replicas)))
        {
            throw new RingChangeException(
                Text($"Changing from {before.Replicas} to {after.Replicas} replicas in one step could make reads miss writes ")
                + Text($"(W={before.Write}, R={before.Read}). Change the replica count by 1 at a time."));
        }

        return next;
    }

    /// <summary>Sets the replica counts and adjusts the quorums to keep the same guarantees.</summary>
    private static RingDocument Numbered(RingDocument ring, ImmutableArray<DataCenterReplicas> requested)
    {
        if (requested.All(desired => desired.Replicas == 0)) throw new RingChangeException("At least one data center must keep a replica.");
        // A data center stays listed until its nodes have left, so that quorums remain local while its partitions move.
        ImmutableArray<DataCenterReplicas> left = [.. requested.Where(desired => desired.Replicas > 0 || IsRetiring(ring, desired.Name))];
        var quorums = QuorumsOf(ring).For(left.Max(desired => desired.Replicas));
        return ring with
        {
            Replicas = left.Sum(desired => desired.Replicas),
            // A single-data-center ring has no data center list.
            DataCenters = left.Length > 1 ? left : [],
            WriteQuorum = quorums.Write,
            ReadQuorum = quorums.Read,
        };
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
