using AkkaKv.Testing;
using k8s;
using k8s.Models;
using Xunit.Abstractions;

namespace AkkaKv.Deployment.Tests;

/// <summary>Follows the manual's migration from one StatefulSet to zones, and then resizes the zones under client load.</summary>
[Soak("kubernetes")]
[Collection(nameof(TestCluster))]
public sealed class ZoneTests(ITestOutputHelper output)
{
    /// <summary>Autoscaling without signals, so that only the limits resize the cluster. Nine pods share six machines.</summary>
    /// <remarks>
    /// A strong key waits for its new owners to start. Three that start together on the test's CPUs can exceed the default request timeout.
    /// </remarks>
    private const string Settings = $$"""
        components: [{{ManifestFolder.Open}}, ../../components/autoscale, ../../components/small]
        patches:
          - target: { kind: StatefulSet }
            patch: |
              apiVersion: apps/v1
              kind: StatefulSet
              metadata: { name: akkakv }
              spec:
                template:
                  spec:
                    containers:
                      - name: akkakv
                        env:
                          - { name: AKKAKV__CLUSTER__PARTITIONS, value: "16" }
                          - { name: AKKAKV__REQUEST__TIMEOUT, value: 15s }
                          - { name: AKKAKV__AUTOSCALE__CPU_PERCENT__HIGH, value: "0" }
                          - { name: AKKAKV__AUTOSCALE__LOOP_PERCENT__HIGH, value: "0" }
                          - { name: AKKAKV__AUTOSCALE__P99__HIGH, value: 0s }
                          - { name: AKKAKV__AUTOSCALE__SPACE_PERCENT__HIGH, value: "0" }
                          - { name: AKKAKV__AUTOSCALE__INTERVAL, value: 1s }
                          - { name: AKKAKV__AUTOSCALE__SHRINK_AFTER, value: 1s }
                          - { name: AKKAKV__AUTOSCALE__COOL_DOWN, value: 1s }

        """;

    private const string FirstPod = "akkakv-zone-b-0";

    [KubernetesFact]
    public async Task Cluster_should_migrate_to_zones_and_keep_a_replica_in_each_from_three_to_nine_nodes_and_back()
    {
        using var manifests = new ManifestFolder();
        await using var cluster = await TestCluster.StartAsync(output);
        using var installation = new Installation(cluster, timeout: TimeSpan.FromSeconds(20));
        await installation.PrepareAsync(manifests);
        // The first pod scales the set to three.
        await cluster.KubectlAsync("apply", "-k", manifests[manifests.Overlay("single", $"resources: [../../base]\n{Settings}")]);
        await installation.UntilHealthyAsync(3);
        await cluster.ExecAsync("akkakv-0", ["akkakv", "cluster", "rule", "strong/", "strong"]);
        await cluster.ExecAsync("akkakv-0", ["akkakv", "cluster", "commit"]);
        await cluster.UntilAsync("strong keys are in effect", async () =>
        {
            using var response = await installation.Http.PostAsync(installation.ServiceUrl("/kv:add?key=strong/ready"), null);
            return response.IsSuccessStatusCode;
        });
        await using var load = new CheckedLoad(installation.Http, new(_ => installation.ServiceUrl("/"))
        {
            Clients = 2,
            PerSecond = 100,
            KeyOf = (client, number) => $"{(client == 0 ? "strong" : "load")}/{client}-{number}",
            ReadAfter = number => number / 2,
            RetryLimit = TimeSpan.Zero,
        });

        await MigrateAsync(cluster, installation, manifests);
        await AssertZonesAsync(cluster, installation, nodes: 3);
        foreach (var nodes in new[] { 6, 9, 6, 3 })
        {
            await cluster.ExecAsync(FirstPod, ["akkakv", "cluster", "autoscale", $"{nodes}..{nodes}"]);
            await AssertZonesAsync(cluster, installation, nodes);
            cluster.Log.Write($"{nodes} nodes: {load.Check()}");
        }

        await load.StopAndVerifyAsync("strict=true");
        cluster.Log.Write($"All {load.Acknowledged.Count} acknowledged writes were read back");
    }

    private static async Task MigrateAsync(TestCluster cluster, Installation installation, ManifestFolder manifests)
    {
        await ApplyAsync("zone-b");
        await installation.UntilHealthyAsync(4);
        await ApplyAsync("zone-c");
        await ApplyAsync("zone-a");
        await installation.UntilHealthyAsync(6);
        foreach (var number in new[] { 0, 1, 2 }) await cluster.ExecAsync(FirstPod, ["akkakv", "cluster", "leave", $"akkakv-{number}"]);
        await cluster.ExecAsync(FirstPod, ["akkakv", "cluster", "commit"]);
        var pod = await cluster.PodAsync(FirstPod);
        await cluster.UntilAsync("the old nodes have left", async () =>
            (await installation.AdminAsync(pod, "/cluster/status"))["members"]!.AsArray().Count == 3);
        await cluster.KubectlAsync("delete", "statefulset", "akkakv");

        Task ApplyAsync(string zone)
        {
            manifests.Copy("overlays/racks", zone, "zone-a", zone);
            return cluster.KubectlAsync("apply", "-k", manifests[manifests.Overlay($"our-{zone}", $"resources: [../{zone}]\n{Settings}")]);
        }
    }

    /// <summary>Takes each owner's zone from the machine that its pod runs on.</summary>
    private static async Task AssertZonesAsync(TestCluster cluster, Installation installation, int nodes)
    {
        await installation.UntilHealthyAsync(nodes);
        var machines = await cluster.Context.Api.CoreV1.ListNodeAsync();
        var zones = cluster.Agent.Pods.ToDictionary(
            pod => pod.Name(),
            pod => machines.Items.Single(each => each.Name() == pod.Spec.NodeName).GetLabel("topology.kubernetes.io/zone"));
        var ring = await installation.AdminAsync(await cluster.PodAsync(FirstPod), "/cluster/ring");
        Assert.Equal([nodes / 3, nodes / 3, nodes / 3], zones.Values.CountBy(zone => zone).Select(zone => zone.Value));
        Assert.All(ring["partitions"]!.AsArray(), partition => Assert.Equal(
            ["zone-a", "zone-b", "zone-c"], partition!["owners"]!.AsArray().Select(owner => zones[(string)owner!]).Order()));
    }
}
