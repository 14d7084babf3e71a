using System.Text.RegularExpressions;
using AkkaKv.Testing;

namespace AkkaKv.Deployment.Tests;

/// <summary>Checks that Kubernetes accepts the manifests, and how an apply affects an existing StatefulSet.</summary>
[Soak("kubernetes")]
public sealed class ApiServerTests(ApiServer server) : IClassFixture<ApiServer>, IDisposable
{
    private readonly ManifestFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [ProgramFact("kube-apiserver", "etcd", "kubectl")]
    public async Task Kubernetes_should_accept_every_overlay_without_a_warning()
    {
        await server.KubectlAsync("apply", "-f", _folder["base/namespace.yaml"]);
        // No pods are created here, so a pod that the namespace would reject shows up only as a warning.
        await server.KubectlAsync("label", "namespace", "akkakv", "pod-security.kubernetes.io/warn=restricted");
        await server.KubectlAsync("apply", "--dry-run=server", "--validate=strict", "-f", _folder["guard.yaml"]);
        _folder.Overlay("open", $"resources: [../../base, ../../backup]\ncomponents: [{ManifestFolder.Open}]\n");
        foreach (var overlay in _folder.Overlays.Prepend("base"))
            await server.KubectlAsync("apply", "--dry-run=server", "--validate=strict", "-k", _folder[overlay]);
    }

    [ProgramFact("kube-apiserver", "etcd", "kubectl")]
    public async Task Apply_should_keep_nodes_added_by_scaling()
    {
        var first = _folder.Overlay("first", "namespace: grown\nresources: [../../base]\n");
        var later = _folder.Overlay("later", "namespace: grown\nresources: [../autoscale]\nimages: [{ name: akkakv, newTag: later }]\n");
        await server.KubectlAsync("create", "namespace", "grown");
        await server.KubectlAsync("apply", "-k", _folder[first]);
        Assert.Equal("1", await NodesAsync("grown"));
        await server.KubectlAsync("-n", "grown", "scale", "statefulset/akkakv", "--replicas=5");

        await server.KubectlAsync("apply", "-k", _folder[first]);
        Assert.Equal("5", await NodesAsync("grown"));
        await server.KubectlAsync("apply", "-k", _folder[later]);
        Assert.Equal("5", await NodesAsync("grown"));
    }

    [ProgramFact("kube-apiserver", "etcd", "kubectl")]
    public async Task Guard_should_reject_an_apply_that_removes_nodes_until_replicas_is_unset()
    {
        var counted = _folder.Overlay("counted", "namespace: guarded\nresources: [../../base]\nreplicas: [{ name: akkakv, count: 3 }]\n");
        var uncounted = _folder.Overlay("uncounted", "namespace: guarded\nresources: [../../base]\n");
        await server.KubectlAsync("create", "namespace", "guarded");
        await server.KubectlAsync("apply", "-k", _folder[counted]);
        await server.KubectlAsync("-n", "guarded", "scale", "statefulset/akkakv", "--replicas=4");
        await server.KubectlAsync("apply", "-f", _folder["guard.yaml"]);
        string[] shrink = ["-n", "guarded", "patch", "statefulset/akkakv", "--dry-run=server", "-p", """{"spec":{"replicas":1}}"""];
        await server.UntilAsync("the guard is on", async () => (await server.TryAsync(shrink)).ExitCode != 0);

        foreach (var overlay in new[] { counted, uncounted })
        {
            var (exitCode, _, error) = await server.TryAsync("apply", "-k", _folder[overlay]);
            Assert.NotEqual(0, exitCode);
            Assert.Contains("of 4 nodes", error, StringComparison.Ordinal);
            Assert.Equal("4", await NodesAsync("guarded"));
        }

        // Follow the documented procedure.
        var made = await server.KubectlAsync("kustomize", _folder[uncounted]);
        Assert.Equal(0, (await server.TryAsync(made, ["apply", "set-last-applied", "-f", "-"])).ExitCode);
        await server.KubectlAsync("apply", "-k", _folder[uncounted]);
        Assert.Equal("4", await NodesAsync("guarded"));
        await server.KubectlAsync("-n", "guarded", "scale", "statefulset/akkakv", "--replicas=3");
        Assert.Equal("3", await NodesAsync("guarded"));
    }

    [ProgramFact("kube-apiserver", "etcd", "kubectl")]
    public async Task Namespace_of_an_earlier_release_should_survive_pruning_and_deletion_after_the_upgrade_step()
    {
        const string Earlier = "{ apiVersion: v1, kind: Namespace, metadata: { name: kept, labels: { app.kubernetes.io/name: akkakv } } }";
        var overlay = _folder[_folder.Overlay("kept", "namespace: kept\nresources: [../../base]\n")];
        string[] prune = ["apply", "-k", overlay, "--prune", "-l", "app.kubernetes.io/name=akkakv", "--prune-allowlist=core/v1/Namespace"];
        Assert.Equal(0, (await server.TryAsync($"---\n{Earlier}", ["apply", "-f", "-"])).ExitCode);
        Assert.Contains("namespace/kept pruned", (await server.TryAsync([.. prune, "--dry-run=client"])).Output, StringComparison.Ordinal);

        var steps = Files.Text("docs/changelog.md").Split('\n', StringSplitOptions.TrimEntries)
            .Where(line => Regex.IsMatch(line, "^kubectl .* namespace akkakv "));
        foreach (var step in steps)
            await server.KubectlAsync(step.Replace(" akkakv ", " kept ", StringComparison.Ordinal).Split(' ')[1..]);
        Assert.Equal(0, (await server.TryAsync(prune)).ExitCode);
        await server.KubectlAsync("delete", "-k", overlay);

        Assert.Equal("Active", await server.KubectlAsync("get", "namespace", "kept", "-o", "jsonpath={.status.phase}"));
    }

    private Task<string> NodesAsync(string space) => server.KubectlAsync("-n", space, "get", "statefulset/akkakv", "-o", "jsonpath={.spec.replicas}");
}
