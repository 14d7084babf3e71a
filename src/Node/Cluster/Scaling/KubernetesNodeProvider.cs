using System.Globalization;
using System.Net;
using k8s;
using k8s.Autorest;

namespace AkkaKv.Node;

/// <summary>
/// Scales a StatefulSet by setting its replica count. Kubernetes stops the highest-numbered pod first, and each node is named after its pod
/// (docker/kubernetes).
/// </summary>
internal sealed class KubernetesNodeProvider : INodeProvider
{
    private readonly Kubernetes _client;
    private readonly string _namespace;
    private readonly string _set;

    /// <summary>Connects to the configured API server URL, or uses the in-cluster configuration if none is set.</summary>
    public KubernetesNodeProvider(KubernetesProviderSettings settings)
    {
        var configuration = settings.Url.Length > 0
            ? new KubernetesClientConfiguration { Host = settings.Url }
            : KubernetesClientConfiguration.InClusterConfig();
        _client = new Kubernetes(configuration);
        _namespace = settings.Namespace.Length > 0 ? settings.Namespace : configuration.Namespace ?? "default";
        _set = settings.StatefulSet;
    }

    /// <inheritdoc/>
    public string NameOf(int number) => string.Create(CultureInfo.InvariantCulture, $"{_set}-{number}");

    /// <inheritdoc/>
    public Task<int> CountAsync(CancellationToken cancellation) => CallAsync(async () =>
    {
        var scale = await _client.AppsV1.ReadNamespacedStatefulSetScaleAsync(_set, _namespace, cancellationToken: cancellation)
            .ConfigureAwait(false);
        return scale.Spec.Replicas ?? 0;
    });

    /// <inheritdoc/>
    public Task ChangeAsync(int from, int to, string reason, CancellationToken cancellation) => CallAsync(async () =>
    {
        var scale = await _client.AppsV1.ReadNamespacedStatefulSetScaleAsync(_set, _namespace, cancellationToken: cancellation)
            .ConfigureAwait(false);
        if (scale.Spec.Replicas != from)
            throw new NodeProviderException($"StatefulSet '{_set}' now has {scale.Spec.Replicas} replicas instead of {from}");
        // The update carries the resource version that was read, so a concurrent change wins.
        scale.Spec.Replicas = to;
        await _client.AppsV1.ReplaceNamespacedStatefulSetScaleAsync(scale, _set, _namespace, cancellationToken: cancellation)
            .ConfigureAwait(false);
        return to;
    });

    /// <inheritdoc/>
    public void Dispose() => _client.Dispose();

    private async Task<int> CallAsync(Func<Task<int>> call)
    {
        try
        {
            return await call().ConfigureAwait(false);
        }
        catch (HttpOperationException error)
        {
            throw new NodeProviderException(error.Response.StatusCode switch
            {
                HttpStatusCode.NotFound => $"there is no StatefulSet '{_set}' in namespace '{_namespace}' (akkakv.autoscale.kubernetes)",
                HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized =>
                    $"the API server denied access: {error.Response.Content} (see docker/kubernetes/base/rbac.yaml)",
                HttpStatusCode.Conflict => $"StatefulSet '{_set}' was changed by another client at the same time",
                var status => $"the API server returned {(int)status}: {error.Response.Content}",
            });
        }
    }
}
