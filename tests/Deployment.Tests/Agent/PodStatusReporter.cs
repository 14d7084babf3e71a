using System.Net;
using k8s;
using k8s.Autorest;
using k8s.Models;

namespace AkkaKv.Deployment.Tests;

/// <summary>Writes one pod's status to the API server. A pod that was deleted, or replaced by one with the same name, is left alone.</summary>
internal sealed class PodStatusReporter(IKubernetes api, V1Pod pod, string address)
{
    private readonly DateTime _startedAt = DateTime.UtcNow;
    private DateTime _readinessChangedAt = DateTime.UtcNow;

    public bool IsReady { get; private set; }

    public Task RunningAsync(Container container, int restarts, bool isReady) =>
        ReportAsync("Running", new() { Running = new() { StartedAt = container.StartedAt } }, restarts, isReady);

    public Task RestartingAsync(int restarts) =>
        ReportAsync("Running", new() { Waiting = new() { Reason = "CrashLoopBackOff" } }, restarts, isReady: false);

    public Task FinishedAsync(int exitCode, int restarts) => ReportAsync(
        exitCode == 0 ? "Succeeded" : "Failed", new() { Terminated = new() { ExitCode = exitCode, FinishedAt = DateTime.UtcNow } }, restarts,
        isReady: false);

    /// <summary>Completes the deletion of a pod whose container has stopped.</summary>
    public Task RemoveAsync() => UnlessGoneAsync(api.CoreV1.DeleteNamespacedPodAsync(
        pod.Name(), pod.Namespace(), new V1DeleteOptions { GracePeriodSeconds = 0, Preconditions = new() { Uid = pod.Uid() } }));

    private async Task ReportAsync(string phase, V1ContainerState state, int restarts, bool isReady)
    {
        if (isReady != IsReady) (IsReady, _readinessChangedAt) = (isReady, DateTime.UtcNow);
        var container = pod.Spec.Containers.Single();
        var status = new V1PodStatus
        {
            Phase = phase,
            PodIP = address,
            PodIPs = [new() { Ip = address }],
            StartTime = _startedAt,
            ContainerStatuses =
                [new() { Name = container.Name, Image = container.Image, ImageID = "", State = state, Ready = isReady, RestartCount = restarts }],
            Conditions = [new() { Type = "Ready", Status = isReady ? "True" : "False", LastTransitionTime = _readinessChangedAt }],
        };
        var patch = KubernetesJson.Serialize(new V1Pod { Metadata = new() { Uid = pod.Uid() }, Status = status });
        await UnlessGoneAsync(
            api.CoreV1.PatchNamespacedPodStatusAsync(new V1Patch(patch, V1Patch.PatchType.StrategicMergePatch), pod.Name(), pod.Namespace()));
    }

    private static async Task UnlessGoneAsync(Task request)
    {
        try
        {
            await request;
        }
        catch (HttpOperationException e) when (e.Response.StatusCode is HttpStatusCode.NotFound or HttpStatusCode.Conflict
            || e.Response.Content.Contains("metadata.uid", StringComparison.Ordinal))
        {
        }
    }
}
