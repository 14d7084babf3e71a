using System.Collections.Immutable;
using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A reason why replicas cannot be placed on the current nodes, with advice for the operator.</summary>
internal abstract record PlacementError(string DataCenter)
{
    /// <summary>What is wrong and what to do, in one or two sentences.</summary>
    public abstract string Message { get; }

    /// <summary>The first error that prevents placement, or null.</summary>
    /// <param name="members">The nodes. Only those that own or can get partitions count.</param>
    /// <param name="replicas">N of each data center.</param>
    public static PlacementError? Of(IEnumerable<RingMember> members, ImmutableArray<DataCenterReplicas> replicas)
    {
        var nodes = Nodes(members);
        if (nodes.Keys.FirstOrDefault(name => replicas.All(desired => desired.Name != name)) is { } unconfigured)
            return new DataCenterWithoutReplicas(unconfigured);
        var lacking = replicas.FirstOrDefault(desired => nodes.GetValueOrDefault(desired.Name).Nodes < desired.Replicas);
        return lacking is null ? null : new TooFewNodes(lacking.Name, nodes.GetValueOrDefault(lacking.Name).Nodes, lacking.Replicas);
    }

    /// <summary>
    /// The data centers that have several racks, but fewer racks than replicas. One rack failure then takes down several replicas of some
    /// keys.
    /// </summary>
    public static IEnumerable<TooFewRacks> WarningsOf(IEnumerable<RingMember> members, ImmutableArray<DataCenterReplicas> replicas)
    {
        var nodes = Nodes(members);
        return from desired in replicas
               let racks = nodes.GetValueOrDefault(desired.Name).Racks
               where racks > 1 && racks < desired.Replicas
               select new TooFewRacks(desired.Name, racks, desired.Replicas);
    }

    /// <summary>The subject of the message: the data center, or the cluster if data centers are unnamed.</summary>
    protected string Where => DataCenter.Length == 0 ? "The cluster" : $"Data center '{DataCenter}'";

    /// <summary>Formats numbers independently of the machine's culture.</summary>
    protected static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    private static SortedDictionary<string, (int Nodes, int Racks)> Nodes(IEnumerable<RingMember> members) => new(
        members.Where(member => member.TakesShare).GroupBy(member => member.DataCenter).ToDictionary(
            group => group.Key, group => (group.Count(), group.Select(member => member.Rack).Distinct().Count())),
        StringComparer.Ordinal);
}

/// <summary>A data center has fewer nodes than replicas.</summary>
internal sealed record TooFewNodes(string DataCenter, int Nodes, int Replicas) : PlacementError(DataCenter)
{
    /// <inheritdoc/>
    public override string Message =>
        Text($"{Where} has {Nodes} {(Nodes == 1 ? "node" : "nodes")} for {Replicas} replicas. ")
        + "Add nodes (see akkakv.node.data-center) or lower the replica count: set akkakv.cluster.replicas or "
        + "replicas-by-data-center for a new cluster, or run 'akkakv cluster replicas' on an existing one.";
}

/// <summary>The ring would exceed the size limit of a message between nodes.</summary>
internal sealed record RingTooLarge(int Partitions, int Replicas) : PlacementError("")
{
    /// <inheritdoc/>
    public override string Message =>
        Text($"A ring of {Partitions} partitions with {Replicas} replicas each is too large to send between nodes. ")
        + "Use fewer partitions (akkakv.cluster.partitions or 'akkakv cluster partitions') or fewer replicas.";

    /// <summary>Returns the error if a ring with these counts would be too large, otherwise null.</summary>
    public static RingTooLarge? Of(int partitions, int replicas) =>
        RingSize.MostOf(partitions, replicas) > RingSize.MaximumBytes ? new RingTooLarge(partitions, replicas) : null;
}

/// <summary>A data center has nodes, but no replicas are configured for it.</summary>
internal sealed record DataCenterWithoutReplicas(string DataCenter) : PlacementError(DataCenter)
{
    /// <inheritdoc/>
    public override string Message =>
        $"{Where} has nodes, but no replicas are configured for it. Correct akkakv.node.data-center or configure replicas: set "
        + "akkakv.cluster.replicas-by-data-center for a new cluster, or run 'akkakv cluster replicas' on an existing one.";
}

/// <summary>A data center has fewer racks than replicas. Placement succeeds, but some rack holds several replicas of a key.</summary>
internal sealed record TooFewRacks(string DataCenter, int Racks, int Replicas) : PlacementError(DataCenter)
{
    /// <inheritdoc/>
    public override string Message =>
        Text($"{Where} has {Racks} racks for {Replicas} replicas, so one rack failure can take down several replicas of a key. ")
        + Text($"Spread the nodes over {Replicas} racks (akkakv.node.rack).");
}
