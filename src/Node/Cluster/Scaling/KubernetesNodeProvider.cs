using System.Net;
using k8s;
using k8s.Autorest;
using k8s.Models;

namespace AkkaKv.Node;

/// <summary>
/// Scales a StatefulSet by setting its replica count. Kubernetes stops the highest-numbered pod first, and each node is named after its pod
/// (docker/kubernetes).
/// </summary>
/// <param name="settings">Names one StatefulSet.</param>
internal sealed class KubernetesNodeProvider(KubernetesProviderSettings settings) : INodeProvider
{
    private readonly string _set = settings.StatefulSet;

    /// <summary>Created on first use, so that a missing token is reported and retried like any other error.</summary>
    private readonly Lazy<(Kubernetes Client, string Namespace)> _api = new(() => Connect(settings), LazyThreadSafetyMode.PublicationOnly);

    /// <inheritdoc/>
    public NodeNames Names { get; } = NodeNames.OfStatefulSet(settings.StatefulSet);

    private IAppsV1Operations Apps => _api.Value.Client.AppsV1;

    private string Namespace => _api.Value.Namespace;

    /// <inheritdoc/>
    public Task<int> CountAsync(CancellationToken cancellation) => CallAsync(async () =>
    {
        var scale = await Apps.ReadNamespacedStatefulSetScaleAsync(_set, Namespace, cancellationToken: cancellation).ConfigureAwait(false);
        return scale.Spec.Replicas ?? 0;
    });

    /// <inheritdoc/>
    public Task ChangeAsync(int from, int to, string reason, CancellationToken cancellation) => CallAsync(async () =>
    {
        var scale = await Apps.ReadNamespacedStatefulSetScaleAsync(_set, Namespace, cancellationToken: cancellation).ConfigureAwait(false);
        var current = scale.Spec.Replicas ?? 0;
        if (current != from) throw new NodeProviderException($"StatefulSet '{_set}' now has {current} replicas instead of {from}");
        // The update carries the resource version that was read, so a concurrent change wins.
        scale.Spec.Replicas = to;
        await Apps.ReplaceNamespacedStatefulSetScaleAsync(scale, _set, Namespace, cancellationToken: cancellation).ConfigureAwait(false);
        return to;
    });

    /// <summary>Raises the replica count if it is too low. Returns true if it was changed.</summary>
    /// <exception cref="NodeProviderException">A request failed, or <see cref="Bootstrap.MayScale"/> forbids the change.</exception>
    public Task<bool> BootstrapAsync(int needed, bool hasRing, CancellationToken cancellation) => CallAsync(async () =>
    {
        var set = await Apps.ReadNamespacedStatefulSetAsync(_set, Namespace, cancellationToken: cancellation).ConfigureAwait(false);
        if (set.Spec.Replicas >= needed) return false;
        if (!Bootstrap.MayScale(set, hasRing))
        {
            throw new NodeProviderException(
                $"StatefulSet '{_set}' has {set.Spec.Replicas ?? 0} of {needed} replicas, and seems to have been scaled down. "
                + $"If that is not intended, run 'kubectl -n {Namespace} scale statefulset/{_set} --replicas={needed}'");
        }

        // The update carries the resource version on which the decision was based, so a concurrent change wins.
        var scale = new V1Scale
        {
            Metadata = new V1ObjectMeta { Name = _set, ResourceVersion = set.Metadata.ResourceVersion },
            Spec = new V1ScaleSpec { Replicas = needed },
        };
        try
        {
            await Apps.ReplaceNamespacedStatefulSetScaleAsync(
                scale, _set, Namespace, fieldManager: Bootstrap.FieldManager, cancellationToken: cancellation).ConfigureAwait(false);
            return true;
        }
        catch (HttpOperationException error) when (error.Response.StatusCode == HttpStatusCode.Conflict)
        {
            return false;
        }
    });

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_api.IsValueCreated) _api.Value.Client.Dispose();
    }

    /// <summary>Connects to the configured API server URL, or uses the in-cluster configuration if none is set.</summary>
    private static (Kubernetes Client, string Namespace) Connect(KubernetesProviderSettings settings)
    {
        var configuration = settings.Url.Length > 0
            ? new KubernetesClientConfiguration { Host = settings.Url }
            : KubernetesClientConfiguration.InClusterConfig();
        return (new Kubernetes(configuration), settings.Namespace.Length > 0 ? settings.Namespace : configuration.Namespace ?? "default");
    }

    private async Task<T> CallAsync<T>(Func<Task<T>> call)
    {
        try
        {
            return await call().ConfigureAwait(false);
        }
        catch (HttpOperationException error)
        {
            throw new NodeProviderException(error.Response.StatusCode switch
            {
                HttpStatusCode.NotFound => $"there is no StatefulSet '{_set}' in namespace '{Namespace}' (akkakv.autoscale.kubernetes)",
                HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized =>
                    $"the API server denied access: {error.Response.Content} (see docker/kubernetes/base/rbac.yaml)",
                HttpStatusCode.Conflict => $"StatefulSet '{_set}' was changed by another client at the same time",
                var status => $"the API server returned {(int)status}: {error.Response.Content}",
            });
        }
    }
}
