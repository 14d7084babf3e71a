using System.Diagnostics.Metrics;

namespace AkkaKv.Node;

/// <summary>Reports the indexes of this node, and those of the cluster as of the members' latest reports.</summary>
internal static class IndexMonitor
{
    public static IReadOnlyList<LocalIndexInfo> Local(NodeParts node, Ring ring) =>
    [
        .. from index in ring.Document.Indexes
           let status = FieldIndexStatus.Of(node.Disk.KeyIndexes, index.Id)
           select new LocalIndexInfo { Name = index.Name, Id = index.Id, Progress = status.Progress, Bytes = status.Bytes },
    ];

    public static IReadOnlyList<IndexInfo> Describe(NodeParts node, Ring ring)
    {
        if (ring.Document.Indexes.IsEmpty) return [];
        var self = node.Context.Self;
        var reports = ring.Members.Select(member => member.ReplicaId).Where(member => member == self || node.Peers.IsReachable(member))
            .ToDictionary(member => member, member => member == self ? Local(node, ring) : node.Reports.LastIndexesOf(member));
        return [.. ring.Document.Indexes.Select(index => IndexSummary.Of(ring, index, reports))];
    }

    public static void Show(Meter meter, NodeParts node)
    {
        meter.CreateObservableGauge(
            "akkakv.index.progress", () => Current(Local).Select(index => Measure(index.Progress, index.Name)),
            "{fraction}", "Progress of this node's build, by index; 1 when it can serve queries");
        meter.CreateObservableGauge(
            "akkakv.index.size", () => Current(Local).Select(index => Measure(index.Bytes, index.Name)),
            "By", "Estimated size on this node, by index");
        meter.CreateObservableGauge(
            "akkakv.index.ready", () => Current(Describe).Select(index => Measure(index.IsReady ? 1 : 0, index.Name)),
            "{index}", "1 if a read quorum of every partition has finished its build, by index");

        IReadOnlyList<T> Current<T>(Func<NodeParts, Ring, IReadOnlyList<T>> read) => node.Context.Ring is { } ring ? read(node, ring) : [];
    }

    private static Measurement<double> Measure(double value, string index) => new(value, new KeyValuePair<string, object?>("index", index));
}
