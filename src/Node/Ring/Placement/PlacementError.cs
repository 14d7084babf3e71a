using System.Collections.Immutable;
using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A reason why replicas cannot be placed on the present nodes, with advice for the operator.</summary>
internal abstract record PlacementError(string DataCenter)
{
    /// <summary>What is wrong and what to do, in one or two sentences.</summary>
    public abstract string Message { get; }

    /// <summary>The first fault that makes a placement impossible; null if there is none.</summary>
    /// <param name="members">The nodes. Only those that own or can get partitions count.</param>
    /// <param name="replicas">N of each data centre.</param>
    public static PlacementError? Of(IEnumerable<RingMember> members, ImmutableArray<DataCenterReplicas> replicas)
    {
        var nodes = Nodes(members);
        if (nodes.Keys.FirstOrDefault(name => replicas.All(wished => wished.Name != name)) is { } stranger) return new DataCenterWithoutReplicas(stranger);
        var lacking = replicas.FirstOrDefault(wished => nodes.GetValueOrDefault(wished.Name).Nodes < wished.Replicas);
        return lacking is null ? null : new TooFewNodes(lacking.Name, nodes.GetValueOrDefault(lacking.Name).Nodes, lacking.Replicas);
    }

    /// <summary>
    /// The data centres that have several racks, but fewer than replicas. The failure of one rack then takes several copies of some keys
    /// with it.
    /// </summary>
    public static IEnumerable<TooFewRacks> WarningsOf(IEnumerable<RingMember> members, ImmutableArray<DataCenterReplicas> replicas)
    {
        var nodes = Nodes(members);
        return from wished in replicas
               let racks = nodes.GetValueOrDefault(wished.Name).Racks
               where racks > 1 && racks < wished.Replicas
               select new TooFewRacks(wished.Name, racks, wished.Replicas);
    }

    /// <summary>The data centre, or the cluster if it has no data centres with names.</summary>
    protected string Where => DataCenter.Length == 0 ? "The cluster" : $"Data centre '{DataCenter}'";

    /// <summary>Formats numbers independently of the machine's culture.</summary>
    protected static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    private static SortedDictionary<string, (int Nodes, int Racks)> Nodes(IEnumerable<RingMember> members) => new(
        members.Where(member => member.TakesShare).GroupBy(member => member.DataCenter).ToDictionary(
            group => group.Key, group => (group.Count(), group.Select(member => member.Rack).Distinct().Count())),
        StringComparer.Ordinal);
}

/// <summary>A data centre has fewer nodes than replicas.</summary>
internal sealed record TooFewNodes(string DataCenter, int Nodes, int Replicas) : PlacementError(DataCenter)
{
    /// <inheritdoc/>
    public override string Message => Text(
        $"{Where} has {Nodes} nodes for {Replicas} replicas. Add nodes there (akkakv.node.data-center), or set fewer replicas (akkakv.cluster.replicas, replicas-by-data-center; once there is a ring, akkakv cluster replicas).");
}

/// <summary>The ring would exceed the size limit of a message between nodes.</summary>
internal sealed record RingTooLarge(int Partitions, int Replicas) : PlacementError("")
{
    /// <inheritdoc/>
    public override string Message => Text(
        $"{Partitions} partitions with {Replicas} replicas each make a ring that is too large to be sent. Use fewer partitions (akkakv.cluster.partitions, akkakv cluster partitions), or fewer replicas.");

    /// <summary>The fault for a number of partitions and replicas; null if there is none.</summary>
    public static RingTooLarge? Of(int partitions, int replicas) =>
        RingSize.MostOf(partitions, replicas) > RingSize.MaximumBytes ? new RingTooLarge(partitions, replicas) : null;
}

/// <summary>A data centre has nodes, but no replicas are configured for it.</summary>
internal sealed record DataCenterWithoutReplicas(string DataCenter) : PlacementError(DataCenter)
{
    /// <inheritdoc/>
    public override string Message => Text(
        $"{Where} has nodes, but no replicas are configured for it. Correct akkakv.node.data-center, or configure replicas (akkakv.cluster.replicas-by-data-center; once there is a ring, akkakv cluster replicas).");
}

/// <summary>A data centre has fewer racks than replicas. The placement is possible, but some rack holds several copies of a key.</summary>
internal sealed record TooFewRacks(string DataCenter, int Racks, int Replicas) : PlacementError(DataCenter)
{
    /// <inheritdoc/>
    public override string Message => Text(
        $"{Where} has {Racks} racks for {Replicas} replicas: a rack that fails takes several copies of some keys with it. Use {Replicas} racks (akkakv.node.rack).");
}
