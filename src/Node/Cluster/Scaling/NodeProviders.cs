using System.Collections.Immutable;

namespace AkkaKv.Node;

/// <summary>The providers that the settings name.</summary>
internal static class NodeProviders
{
    /// <summary>Creates one provider for each group of nodes. The caller must dispose them.</summary>
    public static ImmutableArray<INodeProvider> Create(AutoscaleSettings settings)
    {
        if (settings.Local is { } local) return [new LocalNodeProvider(local)];
        if (settings.Kubernetes is not { } kubernetes) return [];
        return [.. kubernetes.StatefulSets.Select(set => new KubernetesNodeProvider(kubernetes with { StatefulSet = set }))];
    }

    /// <summary>
    /// True if the autoscaler admits this node to the ring, so that <c>auto-commit</c> must not. The autoscaler checks a pod's volume
    /// first, and may withdraw the pod until it has joined.
    /// </summary>
    public static bool AdmitsNode(AutoscaleSettings settings, string name) =>
        settings is { Mode: AutoscaleMode.On, Kubernetes: { } kubernetes }
        && kubernetes.StatefulSets.Any(set => NodeNames.OfStatefulSet(set).NumberOf(name) is not null);
}
