using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reports the declarations in the node's settings that the ring does not satisfy. Pure.</summary>
internal static class DeclarationFindings
{
    public static IEnumerable<Finding> Of(ClusterView view)
    {
        var ring = view.Ring.Document;
        var plan = DeclarationPlan.Of(view.Declarations, ring);
        foreach (var (declaration, _, reason) in plan.Conflicts)
        {
            yield return new Finding(
                "declaration-differs", view.Name, $"The settings of {view.Name} declare {declaration.Subject} differently. {reason}",
                $"Change {DeclarationSettings.Key}, or replace it in the cluster and commit: {declaration.Command}");
        }

        foreach (var addition in plan.Additions)
        {
            yield return new Finding(
                "declaration-missing", view.Name, $"The settings of {view.Name} declare {addition.Subject}, but the cluster lacks it.",
                DeclarationEdits.RefusalOf(ring, [addition])
                    ?? $"The node adds it once after each start. If you dropped it on purpose, remove it from {DeclarationSettings.Key}.");
        }
    }
}
