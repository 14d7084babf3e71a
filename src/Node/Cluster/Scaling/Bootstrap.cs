using System.Text.Json;
using AkkaKv.Protocol;
using k8s.Models;

namespace AkkaKv.Node;

/// <summary>Decides when nodes scale up a new StatefulSet, and how far. Pure.</summary>
/// <remarks>
/// <para>The manifests omit the replica count, which every apply would reset, so a new StatefulSet has one pod. That pod starts the nodes
/// of the first ring or, on kept volumes, the members of its stored ring.</para>
/// <para>A count that an operator or the autoscaler has chosen is never changed. Kubernetes records which client last set each field, so
/// the nodes need no state to tell. They may raise their own count again, because the first pod's ring can be missing or outdated.</para>
/// </remarks>
internal static class Bootstrap
{
    /// <summary>The name under which Kubernetes records these changes.</summary>
    public const string FieldManager = "akkakv-bootstrap";

    /// <summary>The replica count of a StatefulSet whose manifest has none.</summary>
    public const int DefaultCount = 1;

    /// <summary>Only the first pods take part, so that the load on the API server does not grow with the cluster.</summary>
    public static bool TakesPart(NodeSettings settings) =>
        settings.Autoscale.Kubernetes is { Bootstraps: true } kubernetes
        && !kubernetes.StatefulSets.Any(set => NodeNames.OfStatefulSet(set).NumberOf(settings.Name) >= settings.Cluster.Expect);

    /// <summary>The replica count that each StatefulSet needs for the first ring.</summary>
    public static int CountForFirstRing(int expectedNodes, int sets) => (expectedNodes + sets - 1) / sets;

    /// <summary>The replica count that a StatefulSet needs to run all of its unreachable members; 0 if it has none.</summary>
    public static int CountForMembers(NodeNames names, IEnumerable<RingMember> members, Func<ReplicaId, bool> isReachable) => members
        .Where(member => member.IsPresent && !isReachable(member.ReplicaId))
        .Max(member => names.NumberOf(member.Name) + 1) ?? 0;

    /// <summary>True if a StatefulSet is too small, and nobody has chosen its replica count.</summary>
    public static bool ShouldScale(V1StatefulSet set, int needed)
    {
        var count = set.Spec.Replicas ?? 0;
        if (count >= needed) return false;
        var scalers = (set.Metadata.ManagedFields ?? []).Where(HasScaled).ToList();
        return scalers.Count == 0 ? count == DefaultCount : scalers.TrueForAll(scaler => scaler.Manager == FieldManager);
    }

    /// <summary>The creator of a StatefulSet may own the default count. It also owns the selector, which never changes.</summary>
    private static bool HasScaled(V1ManagedFieldsEntry entry) =>
        entry.FieldsV1 is JsonElement fields && fields.TryGetProperty("f:spec", out var spec)
        && spec.TryGetProperty("f:replicas", out _) && !spec.TryGetProperty("f:selector", out _);
}
