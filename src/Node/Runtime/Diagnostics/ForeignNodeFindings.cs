namespace AkkaKv.Node;

/// <summary>Findings about nodes of other clusters.</summary>
internal static class ForeignNodeFindings
{
    public static IEnumerable<Finding> Of(ClusterView view) =>
        view.ForeignNodes.Select(foreign => Of(foreign, view.Name, view.Ring.Document.ClusterId));

    public static Finding Of(ForeignNode foreign, string self, Guid clusterId) => foreign.ExpectsThisNode
        ? new Finding(
            "wrong-directory", foreign.Name,
            $"The data directory of {self} belongs to the cluster {clusterId}, but its seed node {foreign} expects it in the cluster "
            + $"{foreign.ClusterId}.",
            $"Start {self} with the correct data directory, or with the seed nodes of its own cluster.")
        : new Finding(
            "foreign-node", foreign.Name,
            $"The node {foreign} belongs to another cluster ({foreign.ClusterId}), and is ignored.",
            "If it should be a member, start it with the correct data directory. Otherwise, move or replace the member that had this "
            + "address, and remove the address from akkakv.cluster.seed-nodes.");
}
