using System.Text.Json;
using AkkaKv.Protocol;
using k8s.Models;

namespace AkkaKv.Node;

/// <summary>Decides when nodes scale up a new StatefulSet, and how far. Pure.</summary>
/// <remarks>
/// <para>The manifests omit the replica count, which every apply would reset, so a new StatefulSet has one pod. That pod starts the nodes
/// of the first ring or, on kept volumes, the members of its stored ring.</para>
/// <para>The nodes never undo a scale-down. They tell it from a new StatefulSet by its managed fields and its generation, so they need no
/// state. They may raise their own count again, because the first pod's ring can be missing or outdated.</para>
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

    /// <summary>The replica count that a StatefulSet needs to run all of its members; 0 if none of them is unreachable.</summary>
    public static int CountForMembers(NodeNames names, IEnumerable<RingMember> members, Func<ReplicaId, bool> isReachable)
    {
        var own = members.Where(member => member.IsPresent && names.NumberOf(member.Name) is not null).ToList();
        return own.TrueForAll(member => isReachable(member.ReplicaId)) ? 0 : own.Max(member => names.NumberOf(member.Name)!.Value) + 1;
    }

    /// <summary>False if an operator or the autoscaler may have scaled the StatefulSet down.</summary>
    /// <param name="set">The StatefulSet.</param>
    /// <param name="hasRing">False if this node is waiting for the first ring.</param>
    public static bool MayScale(V1StatefulSet set, bool hasRing)
    {
        var count = set.Spec.Replicas ?? 0;
        var owners = (set.Metadata.ManagedFields ?? []).Where(entry => Owns(entry, "replicas")).ToList();
        if (owners.Count > 0)
        {
            // The creator owns the default count. It also owns the selector, which never changes.
            return owners.TrueForAll(owner => owner.Manager == FieldManager || (count == DefaultCount && Owns(owner, "selector")));
        }

        // After a server-side apply, as by Helm 4, the default count has no owner, and Kubernetes records none for later scaling.
        var changes = (set.Metadata.Generation ?? 1) - 1;
        // Scaling down takes two changes, because the set must first have been scaled up.
        if (count == DefaultCount) return changes < 2 || !hasRing;
        return count > DefaultCount && changes == 1;
    }

    private static bool Owns(V1ManagedFieldsEntry entry, string field) =>
        entry.FieldsV1 is JsonElement fields && fields.TryGetProperty("f:spec", out var spec) && spec.TryGetProperty($"f:{field}", out _);
}
