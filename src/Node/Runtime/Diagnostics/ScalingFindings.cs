namespace AkkaKv.Node;

/// <summary>Reports what keeps the autoscaler from acting.</summary>
internal static class ScalingFindings
{
    public static IEnumerable<Finding> Of(ClusterView view) => view.Autoscaler is { Problem: { } problem } autoscaler
        ? [new Finding("autoscaler-blocked", "", $"The autoscaler needs attention: {problem}.", autoscaler.NextStep ?? "")]
        : [];
}
