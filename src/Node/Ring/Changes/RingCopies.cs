using System.Collections.Immutable;
using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Calculates how many replicas a ring should have in each data centre, how many it can have with its present nodes, and where it has too
/// few. Pure.
/// </summary>
/// <remarks>
/// The ring document states the configured numbers (<see cref="RingDocument.Replicas"/>, <see cref="RingDocument.DataCenters"/>). A
/// partition's list of owners may be shorter while there are too few nodes, and every plan completes such lists when it can
/// (<see cref="RingChange"/>). A ring with lists of another length than N needs <see cref="NodeFeature.WantedReplicas"/>, because the first
/// release considers it damaged.
/// </remarks>
internal static class RingCopies
{
    /// <summary>The highest number of replicas in a data centre.</summary>
    public const int Most = 100;

    /// <summary>The configured N of each data centre. A ring with only one has an entry with an empty name.</summary>
    public static ImmutableArray<DataCenterReplicas> Wanted(RingDocument ring) =>
        ring.DataCenters.IsEmpty ? [new DataCenterReplicas("", ring.Replicas)] : ring.DataCenters;

    /// <summary>
    /// The number of replicas that each data centre can have with its present nodes. Data centres without nodes are omitted.
    /// </summary>
    public static ImmutableArray<DataCenterReplicas> Possible(RingDocument ring) =>
        [.. Wanted(ring).Select(wished => wished with { Replicas = Math.Min(wished.Replicas, NodesIn(ring, wished.Name)) }).Where(wished => wished.Replicas > 0)];

    /// <summary>
    /// A fault if a data centre has fewer nodes than the number of replicas that it could have without the change; null if there is none.
    /// </summary>
    public static PlacementError? Validate(RingDocument ring, ImmutableArray<DataCenterReplicas> before)
    {
        var lacking = before.FirstOrDefault(wished => NodesIn(ring, wished.Name) < wished.Replicas);
        return lacking is null ? null : new TooFewNodes(lacking.Name, NodesIn(ring, lacking.Name), lacking.Replicas);
    }

    /// <summary>W and R of a ring.</summary>
    public static DefaultQuorums QuorumsOf(RingDocument ring) => new(Wanted(ring).Max(wished => wished.Replicas), ring.WriteQuorum, ring.ReadQuorum);

    /// <summary>Filters owners by data centre. Returns all of them if the ring has only one data centre.</summary>
    public static IEnumerable<int> In(RingDocument ring, IEnumerable<int> owners, string dataCenter) =>
        owners.Where(place => ring.DataCenters.IsEmpty || ring.Members[place].DataCenter == dataCenter);

    /// <summary>True if every key has at least two owners, so that the others have what one of them has lost.</summary>
    public static bool AreSeveral(RingDocument ring) => ring.Replicas > 1 && ring.Partitions.All(partition => partition.Readers.Length > 1);

    /// <summary>True if every partition has, or will have after its move, as many owners as possible.</summary>
    public static bool IsComplete(RingDocument ring)
    {
        var possible = Possible(ring);
        return ring.Partitions.All(partition => IsFull(ring, possible, partition.Target));
    }

    /// <summary>True if a list has as many owners as possible.</summary>
    public static bool IsFull(RingDocument ring, ImmutableArray<DataCenterReplicas> possible, ImmutableArray<int> owners) =>
        owners.Length == possible.Sum(wished => wished.Replicas)
        && (possible.Length == 1 || possible.All(wished => In(ring, owners, wished.Name).Count() == wished.Replicas));

    /// <summary>Changes the configured numbers of replicas. The partitions stay as they are.</summary>
    public static RingDocument Asked(RingDocument ring, ReplicasEdit edit)
    {
        var names = NamesOf(ring);
        if (edit.ByDataCenter.Keys.FirstOrDefault(name => !names.Contains(name)) is { } unknown)
            throw new RingChangeException($"No member is in data centre '{unknown}'; the data centres are {string.Join(", ", names)}. Let a node join there first.");
        // A ring with only one data centre also accepts the name that its members give to theirs.
        var before = Wanted(ring).ToDictionary(wished => wished.Name, wished => wished.Replicas);
        return With(ring, [.. names.Select(name => new DataCenterReplicas(
            name, edit.ByDataCenter.TryGetValue(name, out var replicas) ? replicas : edit.Everywhere ?? before.GetValueOrDefault(name, ring.Replicas)))]);
    }

    /// <summary>
    /// Configures data centres that have just got their first node. They hold as many replicas as the data centre with the most, like the
    /// data centres of a new ring.
    /// </summary>
    public static RingDocument WithNewDataCenters(RingDocument ring)
    {
        var (names, wanted) = (NamesOf(ring), Wanted(ring));
        if (names.Length == wanted.Length) return ring;
        var most = wanted.Max(wished => wished.Replicas);
        return With(ring, [.. names.Select(name => wanted.FirstOrDefault(wished => wished.Name == name) ?? new DataCenterReplicas(name, most))]);
    }

    /// <summary>Drops the data centers that need no replicas and whose nodes have all left.</summary>
    public static RingDocument WithoutRetired(RingDocument ring) =>
        ring.DataCenters.Any(wished => wished.Replicas == 0) ? Numbered(ring, ring.DataCenters) : ring;

    /// <summary>
    /// Sets N to the number of owners that the partitions have, if a cancelled change of N left another number than the nodes allow.
    /// </summary>
    public static RingDocument AsHeld(RingDocument ring)
    {
        DataCenterReplicas Held(DataCenterReplicas wished)
        {
            var counts = ring.Partitions.Select(partition => In(ring, partition.Target, wished.Name).Count()).Distinct().ToList();
            // The retirement of this data center was cancelled.
            if (wished.Replicas == 0 && NodesIn(ring, wished.Name) > 0) return wished with { Replicas = Math.Max(1, counts.Max()) };
            return counts.Count > 1 || counts[0] == Math.Min(wished.Replicas, NodesIn(ring, wished.Name)) && counts[0] > 0 ? wished : wished with { Replicas = counts[0] };
        }

        ImmutableArray<DataCenterReplicas> held = [.. Wanted(ring).Select(Held)];
        if (held.SequenceEqual(Wanted(ring))) return ring;
        // The cancelled change had split one data centre into several.
        return held.Any(wished => wished.Replicas == 0 && NodesIn(ring, wished.Name) > 0)
            ? Numbered(ring, [new DataCenterReplicas("", held.Sum(wished => wished.Replicas))])
            : Numbered(ring, held);
    }

    /// <summary>
    /// The edit that restores N after the first release has recovered a ring; null for any other ring. That release lowered N for good to
    /// the number of remaining nodes, but kept W and R. N follows from them as W + R - 1.
    /// </summary>
    public static ReplicasEdit? Lowered(RingDocument ring)
    {
        var isLowered = ring.Epoch > RingChange.RecoveryEpochs && ring.DataCenters.IsEmpty && ring.Members.Any(member => !member.IsPresent)
            && ring.Replicas < Math.Max(ring.WriteQuorum, ring.ReadQuorum);
        return isLowered ? new ReplicasEdit(ring.WriteQuorum + ring.ReadQuorum - 1) : null;
    }

    /// <summary>Data centres with fewer copies than configured, each with the next step, in sentences for the operator.</summary>
    public static IEnumerable<(string DataCenter, string What, string NextStep)> Findings(RingDocument ring)
    {
        foreach (var wished in Wanted(ring))
        {
            var least = ring.Partitions.Min(partition => In(ring, partition.Readers, wished.Name).Count(place => ring.Members[place].IsPresent));
            if (least >= wished.Replicas) continue;
            var (where, nodes) = (wished.Name.Length == 0 ? "" : $" in data centre '{wished.Name}'", NodesIn(ring, wished.Name));
            var what = Text($"Some keys have {least} of {wished.Replicas} copies{where}: ");
            yield return nodes < wished.Replicas
                ? (wished.Name, what + Text($"they need {wished.Replicas} nodes{where}, and there are {nodes}."), "Let nodes join, or set a lower number of copies (akkakv cluster replicas).")
                : (wished.Name, what + "the others are being made.", "");
        }

        if (!ring.DataCenters.IsEmpty || ring.Members.Where(member => member.TakesShare).Select(member => member.DataCenter).Distinct().Count() < 2) yield break;
        yield return (
            "", "Members are in several data centres, but the ring treats them as one: a data centre may hold no copy of some keys.",
            Text($"'akkakv cluster replicas {ring.Replicas}' gives {ring.Replicas} copies to each."));
    }

    /// <summary>
    /// The data centres that the ring names, then those in which other members own partitions, in the order of the members.
    /// </summary>
    private static ImmutableArray<string> NamesOf(RingDocument ring) =>
    [
        .. ring.DataCenters.Select(wished => wished.Name)
            .Concat(ring.Members.Where(member => member.TakesShare).Select(member => member.DataCenter)).Distinct(),
    ];

    private static bool IsRetiring(RingDocument ring, string dataCenter) => !ring.DataCenters.IsEmpty
        && ring.Members.Any(member => member.DataCenter == dataCenter && member.State != RingMemberState.Removed);

    private static int NodesIn(RingDocument ring, string dataCenter) =>
        ring.Members.Count(member => member.TakesShare && (ring.DataCenters.IsEmpty || member.DataCenter == dataCenter));

    private static RingDocument With(RingDocument ring, ImmutableArray<DataCenterReplicas> asked)
    {
        if (asked.FirstOrDefault(wished => wished.Replicas is < 0 or > Most) is { } wrong)
            throw new RingChangeException(Text($"A key can have 1 to {Most} copies in a data centre, not {wrong.Replicas}."));
        if (asked.Select(wished => wished.Replicas).SequenceEqual(Wanted(ring).Select(wished => wished.Replicas))) return ring;
        var gone = asked.Where(wished => wished.Replicas == 0).Select(wished => wished.Name).ToList();
        if (gone.FirstOrDefault(name => NodesIn(ring, name) > 0) is { } inhabited)
        {
            throw new RingChangeException(
                $"Data center '{inhabited}' still has members, so it needs at least 1 copy. To retire it, stage 'akkakv cluster leave' for each.")
            {
                IsIncomplete = !ring.DataCenters.IsEmpty && gone.Count < asked.Length,
            };
        }

        var next = Numbered(ring, asked);
        var (before, after) = (QuorumsOf(ring), QuorumsOf(next));
        if (Wanted(ring).Any(wished => wished.Replicas > 0 && !after.MayFollow(before, wished.Replicas)))
        {
            throw new RingChangeException(Text(
                $"With W={before.Write} and R={before.Read} reads could miss writes on the way from {before.Replicas} to {after.Replicas} copies. Change the number by 1 at a time."));
        }

        return next;
    }

    /// <summary>Sets other numbers of replicas, with the quorums that give the same guarantees.</summary>
    private static RingDocument Numbered(RingDocument ring, ImmutableArray<DataCenterReplicas> asked)
    {
        if (asked.All(wished => wished.Replicas == 0)) throw new RingChangeException("No copy would be left.");
        // A data center stays listed until its nodes have left, so that quorums remain local while its partitions move.
        ImmutableArray<DataCenterReplicas> left = [.. asked.Where(wished => wished.Replicas > 0 || IsRetiring(ring, wished.Name))];
        var quorums = QuorumsOf(ring).For(left.Max(wished => wished.Replicas));
        return ring.Needing(NodeFeature.WantedReplicas) with
        {
            Replicas = left.Sum(wished => wished.Replicas),
            // A ring with one data centre keeps the format of older releases, which has no list of them.
            DataCenters = left.Length > 1 ? left : [],
            WriteQuorum = quorums.Write,
            ReadQuorum = quorums.Read,
        };
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
