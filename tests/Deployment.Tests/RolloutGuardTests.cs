using System.Text.RegularExpressions;
using AkkaKv.Testing;
using k8s;
using k8s.Autorest;
using k8s.Models;

namespace AkkaKv.Deployment.Tests;

/// <summary>
/// Runs rollouts with the real StatefulSet controller and <c>guard.yaml</c>. No pod runs; each test reports their readiness, as a kubelet
/// would, in a namespace of its own.
/// </summary>
[Soak("kubernetes")]
public sealed class RolloutGuardTests(RolloutGuardTests.ControlPlane plane) : IClassFixture<RolloutGuardTests.ControlPlane>, IDisposable
{
    private const string Old = "akkakv:latest";
    private const string New = "akkakv:new";

    private readonly ManifestFolder _folder = new();
    private readonly ApiServer _server = plane.Server;
    private readonly IKubernetes _api = plane.Server.Connect();
    private readonly string _space = $"test-{Guid.NewGuid():N}";

    public void Dispose()
    {
        _api.Dispose();
        _folder.Dispose();
    }

    [ProgramFact("kube-apiserver", "kube-controller-manager", "etcd", "kubectl")]
    public async Task Template_change_should_be_rejected_while_a_pod_is_not_ready()
    {
        await InstallAsync("base", "akkakv", pods: 3);
        await RollOutAsync("akkakv-2", "akkakv-1", "akkakv-0");
        // The status lags behind the pods, so it could otherwise still show the two ready pods of the rollout.
        await UntilReadyAsync("akkakv", 3);
        await ReportAsync("akkakv-0", isReady: false);
        await UntilReadyAsync("akkakv", 2);

        string[][] changes = [SetImage("akkakv", "akkakv:other"), ["rollout", "restart", "sts/akkakv"], ["rollout", "undo", "sts/akkakv"]];
        foreach (var change in changes) Assert.Contains("only 2 of 3 pods of akkakv", await RejectedAsync(change), StringComparison.Ordinal);

        // Changes that restart nothing are allowed, and so is removing a ready pod by scaling down.
        await KubectlAsync("label", "sts/akkakv", "team=storage");
        await KubectlAsync("scale", "sts/akkakv", "--replicas=2");
        await _server.UntilAsync("akkakv-2 is removed", async () => await PodAsync("akkakv-2") is null);
    }

    [ProgramFact("kube-apiserver", "kube-controller-manager", "etcd", "kubectl")]
    public async Task Rollout_should_pause_while_a_pod_that_it_has_not_reached_is_down()
    {
        await InstallAsync("base", "akkakv", pods: 3);
        await KubectlAsync(SetImage("akkakv", New));
        await UntilImageAsync("akkakv-2", New);
        await UntilReadyAsync("akkakv", 2);
        await ReportAsync("akkakv-0", isReady: false);
        await UntilReadyAsync("akkakv", 1);
        await ReportAsync("akkakv-2", isReady: true);

        await UntilPausedAsync("akkakv-1", "only 2 of 3 pods of akkakv");
        Assert.Equal(Old, await ImageAsync("akkakv-1"));

        await ReportAsync("akkakv-0", isReady: true);
        await UntilImageAsync("akkakv-1", New);
    }

    [ProgramFact("kube-apiserver", "kube-controller-manager", "etcd", "kubectl")]
    public async Task Rollback_of_a_stuck_rollout_should_repair_the_broken_pod_before_it_restarts_another()
    {
        await InstallAsync("base", "akkakv", pods: 3);
        await RollOutAsync("akkakv-2");
        await UntilImageAsync("akkakv-1", New);
        await UntilReadyAsync("akkakv", 2);

        var advice = Regex.Match(await RejectedAsync("rollout", "undo", "sts/akkakv"), "first run: kubectl (.+)").Groups[1].Value;
        await _server.KubectlAsync(advice.Trim().Split(' '));
        await KubectlAsync("rollout", "undo", "sts/akkakv");
        await UntilPausedAsync("akkakv-2", "only 2 of 3 pods of akkakv");
        // The annotation has allowed only one change.
        await RejectedAsync("rollout", "restart", "sts/akkakv");

        await KubectlAsync("delete", "pod", "akkakv-1", "--wait=false");
        await UntilImageAsync("akkakv-1", Old);
        Assert.Equal(New, await ImageAsync("akkakv-2"));
        await ReportAsync("akkakv-1", isReady: true);
        await UntilImageAsync("akkakv-2", Old);
    }

    [ProgramFact("kube-apiserver", "kube-controller-manager", "etcd", "kubectl")]
    public async Task Zone_should_not_be_updated_while_another_zone_is_down_or_updating()
    {
        await InstallAsync("overlays/racks", "akkakv-zone-a", pods: 2);
        await InstallAsync(_folder.Copy("overlays/racks", "zone-b", "zone-a", "zone-b"), "akkakv-zone-b", pods: 1);
        await KubectlAsync(SetImage("akkakv-zone-a", New));
        await UntilImageAsync("akkakv-zone-a-1", New);
        await UntilReadyAsync("akkakv-zone-a", 1);
        Assert.Contains("akkakv-zone-a", await RejectedAsync(SetImage("akkakv-zone-b", New)), StringComparison.Ordinal);

        await ReportAsync("akkakv-zone-b-0", isReady: false);
        await UntilReadyAsync("akkakv-zone-b", 0);
        await ReportAsync("akkakv-zone-a-1", isReady: true);
        await UntilPausedAsync("akkakv-zone-a-0", "only 0 of 1 pods of akkakv-zone-b");

        // A zone without a ready pod can be repaired without an annotation.
        await KubectlAsync(SetImage("akkakv-zone-b", New));
        await UntilImageAsync("akkakv-zone-b-0", New);
        Assert.Equal(Old, await ImageAsync("akkakv-zone-a-0"));
    }

    [ProgramFact("kube-apiserver", "kube-controller-manager", "etcd", "kubectl", "helm")]
    public async Task Helm_upgrade_should_restart_one_zone_after_another_and_keep_the_nodes()
    {
        await HelmAsync("install", "--create-namespace", "--set=zones={a,b,c}");
        await KubectlAsync("scale", "sts/akkakv-b", "--replicas=2");
        string[] pods = ["akkakv-a-0", "akkakv-b-1", "akkakv-b-0", "akkakv-c-0"];
        await StartAsync("akkakv-a", pods: 1);
        await StartAsync("akkakv-b", pods: 2);
        await StartAsync("akkakv-c", pods: 1);

        await HelmAsync("upgrade", "--set=zones={a,b,c},image.tag=new");

        await UntilPausedAsync("akkakv-c-0", "the rollout is paused");
        for (var restarted = 0; restarted < pods.Length; restarted++)
        {
            await UntilImageAsync(pods[restarted], New);
            foreach (var pod in pods[(restarted + 1)..]) Assert.Equal(Old, await ImageAsync(pod));
            await ReportAsync(pods[restarted], isReady: true);
        }

        var dropped = await _server.TryHelmAsync("-n", _space, "upgrade", "akkakv", Chart.Folder, "--set=zones={a,b,d}");
        Assert.Contains("would delete the StatefulSet akkakv-c", dropped.Error, StringComparison.Ordinal);
    }

    [ProgramFact("kube-apiserver", "kube-controller-manager", "etcd", "kubectl", "helm")]
    public async Task Helm_should_roll_back_while_the_updated_pod_is_not_ready()
    {
        await HelmAsync("install", "--create-namespace");
        await KubectlAsync("scale", "sts/akkakv", "--replicas=3");
        await StartAsync("akkakv", pods: 3);
        string[] identities = ["get", "pods", "akkakv-0", "akkakv-1", "-o", "jsonpath={.items[*].metadata.uid}"];
        var before = await KubectlAsync(identities);
        await HelmAsync("upgrade", "--set=image.tag=broken");
        await UntilImageAsync("akkakv-2", "akkakv:broken");
        await UntilReadyAsync("akkakv", 2);

        await _server.HelmAsync("-n", _space, "rollback", "akkakv");

        await StartAsync("akkakv", pods: 3);
        Assert.Equal(before, await KubectlAsync(identities));
        await HelmAsync("upgrade", "--set=image.tag=new");
        await UntilImageAsync("akkakv-2", New);
    }

    [ProgramFact("kube-apiserver", "kube-controller-manager", "etcd", "kubectl", "helm")]
    public async Task Helm_should_roll_back_to_a_revision_without_the_ordered_rollout_annotation()
    {
        await HelmAsync("install", "--create-namespace", """--set-json=statefulSet={"metadata":{"annotations":null}}""");
        Assert.DoesNotContain("ordered", await KubectlAsync("get", "sts/akkakv", "-o", "json"), StringComparison.Ordinal);
        await KubectlAsync("scale", "sts/akkakv", "--replicas=3");
        await StartAsync("akkakv", pods: 3);
        await HelmAsync("upgrade", "--set=image.tag=broken");
        await UntilImageAsync("akkakv-2", "akkakv:broken");
        await UntilReadyAsync("akkakv", 2);

        await _server.HelmAsync("-n", _space, "rollback", "akkakv");

        await UntilImageAsync("akkakv-2", Old);
    }

    [ProgramFact("kube-apiserver", "kube-controller-manager", "etcd", "kubectl", "helm")]
    public async Task Helm_upgrade_should_keep_the_volume_size_and_a_numeric_tag()
    {
        await HelmAsync("install", "--create-namespace", "--set=image.tag=20270104");

        await HelmAsync("upgrade", "--reuse-values", "--set=small=true");

        var set = (await _api.AppsV1.ReadNamespacedStatefulSetAsync("akkakv", _space)).Spec;
        Assert.Null(set.Template.Spec.Affinity?.PodAntiAffinity);
        Assert.Equal("20Gi", set.VolumeClaimTemplates.Single().Spec.Resources.Requests["storage"].ToString());
        Assert.Equal("akkakv:20270104", set.Template.Spec.Containers.Single().Image);
    }

    [ProgramFact("kube-apiserver", "kube-controller-manager", "etcd", "kubectl", "helm")]
    public async Task Helm_upgrade_should_reject_a_replica_count_that_would_have_no_effect()
    {
        await HelmAsync("install", "--create-namespace", "--set=replicaCount=4");
        await KubectlAsync("scale", "sts/akkakv", "--replicas=5");

        var grown = await _server.TryHelmAsync("-n", _space, "upgrade", "akkakv", Chart.Folder, "--set=replicaCount=6");

        Assert.Contains("Keep it at 4", grown.Error, StringComparison.Ordinal);
        await HelmAsync("upgrade", "--set=replicaCount=4");
        await HelmAsync("upgrade", "--set=replicaCount=5");
        Assert.Equal(5, (await _api.AppsV1.ReadNamespacedStatefulSetAsync("akkakv", _space)).Spec.Replicas);
    }

    /// <summary>Follows the manual's procedure for larger volumes.</summary>
    [ProgramFact("kube-apiserver", "kube-controller-manager", "etcd", "kubectl", "helm")]
    public async Task Recreated_set_should_keep_its_pods_and_give_new_ones_the_larger_volume()
    {
        const string Resize = """[{"op":"replace","path":"/spec/volumeClaimTemplates/0/spec/resources/requests/storage","value":"50Gi"}]""";
        await HelmAsync("install", "--create-namespace");
        await KubectlAsync("scale", "sts/akkakv", "--replicas=3");
        await StartAsync("akkakv", pods: 3);
        string[] identities = ["get", "pods", "akkakv-0", "akkakv-1", "akkakv-2", "-o", "jsonpath={.items[*].metadata.uid}"];
        var before = await KubectlAsync(identities);

        var resized = await KubectlAsync("patch", "sts/akkakv", "--dry-run=client", "-o", "yaml", "--type=json", "-p", Resize);
        await KubectlAsync("delete", "sts/akkakv", "--cascade=orphan");
        Assert.Equal(0, (await _server.TryAsync(resized, ["create", "-f", "-"])).ExitCode);
        await HelmAsync("upgrade", "--set=storage.size=50Gi", "--force-conflicts");
        await UntilReadyAsync("akkakv", 3);
        await KubectlAsync("scale", "sts/akkakv", "--replicas=4");

        await UntilImageAsync("akkakv-3", Old);
        Assert.Equal("50Gi", await KubectlAsync("get", "pvc/data-akkakv-3", "-o", "jsonpath={.spec.resources.requests.storage}"));
        Assert.Equal(before, await KubectlAsync(identities));
    }

    private static string[] SetImage(string set, string image) => ["set", "image", $"sts/{set}", $"akkakv={image}"];

    private async Task InstallAsync(string overlay, string set, int pods)
    {
        var space = await _server.TryAsync($"apiVersion: v1\nkind: Namespace\nmetadata: {{ name: {_space} }}", ["apply", "-f", "-"]);
        Assert.True(space.ExitCode == 0, space.Error);
        await _server.KubectlAsync("apply", "-k", _folder[_folder.Overlay(set, $"namespace: {_space}\nresources: [../../{overlay}]\n")]);
        await KubectlAsync("scale", $"sts/{set}", $"--replicas={pods}");
        await StartAsync(set, pods);
    }

    /// <summary>Skips the hooks, because the job that creates the users would never run.</summary>
    private Task HelmAsync(string verb, params string[] options) =>
        _server.HelmAsync(["-n", _space, verb, "akkakv", Chart.Folder, "--no-hooks", .. options]);

    private async Task StartAsync(string set, int pods)
    {
        foreach (var pod in Enumerable.Range(0, pods).Select(ordinal => $"{set}-{ordinal}"))
        {
            await UntilImageAsync(pod, Old);
            await ReportAsync(pod, isReady: true);
        }

        await UntilReadyAsync(set, pods);
    }

    /// <summary>Changes the image, and lets the given pods become ready with it.</summary>
    private async Task RollOutAsync(params string[] pods)
    {
        await KubectlAsync(SetImage("akkakv", New));
        foreach (var pod in pods)
        {
            await UntilImageAsync(pod, New);
            await UntilReadyAsync("akkakv", 2);
            await ReportAsync(pod, isReady: true);
        }
    }

    private Task<string> KubectlAsync(params string[] arguments) => _server.KubectlAsync(["-n", _space, .. arguments]);

    private async Task<string> RejectedAsync(params string[] arguments)
    {
        var (exitCode, _, error) = await _server.TryAsync(["-n", _space, .. arguments]);
        Assert.NotEqual(0, exitCode);
        Assert.Contains("akkakv/repair-generation=", error, StringComparison.Ordinal);
        return error;
    }

    /// <summary>The transition is backdated, so that the controller does not wait for <c>minReadySeconds</c>.</summary>
    private async Task ReportAsync(string pod, bool isReady)
    {
        var ready = new V1PodCondition { Type = "Ready", Status = isReady ? "True" : "False", LastTransitionTime = DateTime.UtcNow.AddHours(-1) };
        var patch = KubernetesJson.Serialize(new V1Pod { Status = new() { Phase = "Running", Conditions = [ready] } });
        await _api.CoreV1.PatchNamespacedPodStatusAsync(new V1Patch(patch, V1Patch.PatchType.StrategicMergePatch), pod, _space);
    }

    private async Task<V1Pod?> PodAsync(string name)
    {
        try
        {
            return await _api.CoreV1.ReadNamespacedPodAsync(name, _space);
        }
        catch (HttpOperationException e) when (e.Response.StatusCode == System.Net.HttpStatusCode.NotFound)
        {
            return null;
        }
    }

    private async Task<string?> ImageAsync(string pod) => (await PodAsync(pod))?.Spec.Containers.Single().Image;

    private Task UntilImageAsync(string pod, string image) => _server.UntilAsync($"{pod} has {image}", async () => await ImageAsync(pod) == image);

    private Task UntilReadyAsync(string set, int pods) => _server.UntilAsync(
        $"{set} has {pods} ready pods",
        async () => ((await _api.AppsV1.ReadNamespacedStatefulSetAsync(set, _space)).Status.ReadyReplicas ?? 0) == pods);

    private Task UntilPausedAsync(string pod, string reason) => _server.UntilAsync(
        $"the deletion of {pod} is rejected",
        async () => (await _api.CoreV1.ListNamespacedEventAsync(_space, fieldSelector: "reason=FailedDelete")).Items.Any(happened =>
            happened.Message.Contains($"\"{pod}\"", StringComparison.Ordinal) && happened.Message.Contains(reason, StringComparison.Ordinal)));

    /// <summary>An API server with its controllers and the guard.</summary>
    public sealed class ControlPlane : IAsyncLifetime
    {
        public ApiServer Server { get; } = new();

        public async Task InitializeAsync()
        {
            if (ExternalPrograms.SkipReason(["kube-apiserver", "kube-controller-manager", "etcd", "kubectl"]) is not null) return;
            await Server.InitializeAsync();
            await Server.KubectlAsync("apply", "-f", Files.Kubernetes("guard.yaml"), "-f", Files.Kubernetes("base/namespace.yaml"));

            // Policies take effect after a delay. This StatefulSet has one of two pods ready until the controllers start.
            await Server.KubectlAsync("apply", "-k", Files.Kubernetes("base"));
            await Server.KubectlAsync("-n", "akkakv", "scale", "sts/akkakv", "--replicas=2");
            await Server.KubectlAsync(
                "-n", "akkakv", "patch", "sts/akkakv", "--subresource=status", "-p", """{"status":{"replicas":2,"readyReplicas":1}}""");
            await Server.UntilAsync("the guard is on", async () =>
                (await Server.TryAsync(["-n", "akkakv", .. SetImage("akkakv", New), "--dry-run=server"]))
                .Error.Contains("only 1 of 2", StringComparison.Ordinal));
            Server.StartControllerManager();
        }

        public Task DisposeAsync() => Server.DisposeAsync();
    }
}
