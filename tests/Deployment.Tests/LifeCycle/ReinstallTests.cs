using System.Text;
using k8s;
using Xunit.Abstractions;

namespace AkkaKv.Deployment.Tests;

/// <summary>Recreates the StatefulSets of a cluster that has grown. All members must return on their volumes.</summary>
[Soak("kubernetes")]
[Collection(nameof(TestCluster))]
public sealed class ReinstallTests(ITestOutputHelper output)
{
    private const int Nodes = 4;
    private const string Small = "--set=small=true,settings.cluster.partitions=16";

    [KubernetesFact("helm")]
    public async Task Chart_should_return_with_its_members_and_its_secrets()
    {
        await using var cluster = await TestCluster.StartAsync(output);
        await cluster.HelmAsync("install", "akkakv", Chart.Folder, "--create-namespace", Small);
        await GrowAsync(cluster, "akkakv", replicas: Nodes);
        var secret = await cluster.Context.Api.CoreV1.ReadNamespacedSecretAsync("akkakv-root", TestCluster.Namespace);
        string[] asRoot = ["env", "AKKAKV_USER=root", $"AKKAKV_PASSWORD={Encoding.UTF8.GetString(secret.Data["password"])}", "akkakv"];
        await cluster.ExecAsync("akkakv-0", [.. asRoot, "put", "name", "stored", "--timeout", "60s"]);

        await cluster.HelmAsync("uninstall", "akkakv");
        await cluster.HelmAsync("install", "akkakv", Chart.Folder, Small);

        await UntilReadyAsync(cluster, Nodes);
        var read = await cluster.ExecAsync("akkakv-3", [.. asRoot, "get", "name", "--timeout", "60s"]);
        Assert.Contains("stored", read, StringComparison.Ordinal);
    }

    [KubernetesFact("helm")]
    public async Task Zones_should_return_with_their_own_sizes()
    {
        string[] install =
        [
            "install", "akkakv", Chart.Folder, "--create-namespace", Small,
            "--set=zones={zone-a,zone-b,zone-c},tls.enabled=false,users.enabled=false,secrets.generate=false",
        ];
        await using var cluster = await TestCluster.StartAsync(output);
        await cluster.HelmAsync(install);
        await GrowAsync(cluster, "akkakv-zone-b", replicas: 2);
        await cluster.ExecAsync("akkakv-zone-a-0", ["akkakv", "put", "name", "stored", "--timeout", "60s"]);

        await cluster.HelmAsync("uninstall", "akkakv");
        await UntilDeletedAsync(cluster);
        await cluster.HelmAsync(install);

        await UntilReadyAsync(cluster, Nodes);
        Assert.Equal("1 2 1", await cluster.KubectlAsync("get", "statefulsets", "-o", "jsonpath={.items[*].spec.replicas}"));
        var read = await cluster.ExecAsync("akkakv-zone-b-1", ["akkakv", "get", "name", "--timeout", "60s"]);
        Assert.Contains("stored", read, StringComparison.Ordinal);
        // There is no secret with an admin token, so the CLI reads the one that its node has written.
        await cluster.ExecAsync("akkakv-zone-b-1", ["akkakv", "cluster", "rules"]);
    }

    /// <summary>Without a stored ring, the first pod starts three nodes. The fourth is known only to the others.</summary>
    [KubernetesFact]
    public async Task Overlay_should_return_with_its_members_even_if_the_first_volume_is_lost()
    {
        using var manifests = new ManifestFolder();
        await using var cluster = await TestCluster.StartAsync(output);
        using var installation = new Installation(cluster, timeout: TimeSpan.FromSeconds(5));
        await installation.PrepareAsync(manifests);
        var overlay = manifests[manifests.Overlay("ours", $"resources: [../small]\ncomponents: [{ManifestFolder.Open}]\n")];
        await cluster.KubectlAsync("apply", "-k", overlay);
        await GrowAsync(cluster, "akkakv", replicas: Nodes);
        await installation.UntilHealthyAsync(Nodes);
        await cluster.ExecAsync("akkakv-0", ["akkakv", "put", "name", "stored", "--timeout", "60s"]);

        await cluster.KubectlAsync("delete", "statefulset", "akkakv");
        await UntilDeletedAsync(cluster);
        await cluster.KubectlAsync("delete", "pvc", "data-akkakv-0");
        await cluster.KubectlAsync("apply", "-k", overlay);

        await installation.UntilHealthyAsync(Nodes);
        var read = await cluster.ExecAsync("akkakv-0", ["akkakv", "get", "name", "--timeout", "60s"]);
        Assert.Contains("stored", read, StringComparison.Ordinal);
    }

    private static async Task GrowAsync(TestCluster cluster, string set, int replicas)
    {
        await UntilReadyAsync(cluster, Nodes - 1);
        await cluster.KubectlAsync("scale", $"statefulset/{set}", $"--replicas={replicas}");
        await UntilReadyAsync(cluster, Nodes);
    }

    private static Task UntilReadyAsync(TestCluster cluster, int nodes) => cluster.UntilAsync(
        $"{nodes} nodes are ready",
        async () => (await cluster.Context.Api.AppsV1.ListNamespacedStatefulSetAsync(TestCluster.Namespace)).Items
            .Sum(set => set.Status.ReadyReplicas) == nodes);

    private static Task UntilDeletedAsync(TestCluster cluster) =>
        cluster.UntilAsync("the pods are deleted", () => Task.FromResult(cluster.Agent.Pods.Count == 0));
}
