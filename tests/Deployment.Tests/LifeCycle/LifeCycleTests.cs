using System.Net;
using AkkaKv.Cluster.Tests;
using AkkaKv.Testing;
using k8s;
using k8s.Autorest;
using k8s.Models;
using Xunit.Abstractions;

namespace AkkaKv.Deployment.Tests;

/// <summary>Takes one installation through its life under client load. No acknowledged write may be lost.</summary>
[Soak("kubernetes")]
[Collection(nameof(TestCluster))]
public sealed class LifeCycleTests(ITestOutputHelper output)
{
    /// <summary>The environment variable that selects phases by name, separated by commas. The default is all of them.</summary>
    private const string PhasesVariable = "AKKAKV_KUBERNETES_PHASES";

    private const int LowRate = 36;
    private const int HighRate = 300;

    /// <summary>The autoscale overlay, with short windows and with thresholds between the low and the high request rate.</summary>
    private const string Overlay = """
        resources: [../autoscale]
        patches:
          - patch: |
              apiVersion: apps/v1
              kind: StatefulSet
              metadata: { name: akkakv, namespace: akkakv }
              spec:
                template:
                  spec:
                    containers:
                      - name: akkakv
                        env:
                          - { name: AKKAKV__AUTOSCALE__MOST, value: "5" }
                          - { name: AKKAKV__AUTOSCALE__REQUESTS_PER_SECOND__HIGH, value: "35" }
                          - { name: AKKAKV__AUTOSCALE__REQUESTS_PER_SECOND__LOW, value: "20" }
                          - { name: AKKAKV__AUTOSCALE__P99__HIGH, value: 0s }
                          - { name: AKKAKV__AUTOSCALE__SPACE_PERCENT__HIGH, value: "0" }
                          - { name: AKKAKV__AUTOSCALE__INTERVAL, value: 1s }
                          - { name: AKKAKV__AUTOSCALE__GROW_AFTER, value: 5s }
                          - { name: AKKAKV__AUTOSCALE__SHRINK_AFTER, value: 5s }
                          - { name: AKKAKV__AUTOSCALE__COOL_DOWN, value: 3s }

        """;

    private static readonly string[] Pods = ["akkakv-0", "akkakv-1", "akkakv-2"];

    [KubernetesFact("git")]
    public async Task Cluster_should_keep_every_acknowledged_write_through_its_life_cycle()
    {
        using var manifests = new ManifestFolder();
        var overlay = manifests[manifests.Overlay("ours", $"{Overlay}components: [{ManifestFolder.Open}]\n")];
        await using var cluster = await TestCluster.StartAsync(output);
        // Requests to a pod that was removed get no response.
        using var installation = new Installation(cluster, timeout: TimeSpan.FromSeconds(5));
        await installation.PrepareAsync(manifests);

        var selected = Environment.GetEnvironmentVariable(PhasesVariable)?.Split(',');
        await installation.InstallAsync(selected?.Contains("upgrade") == false ? overlay : await ReleasedOverlayAsync(cluster));
        await cluster.ExecAsync(Pods[0], ["akkakv", "cluster", "rule", "strong/", "strong"]);
        await cluster.ExecAsync(Pods[0], ["akkakv", "cluster", "commit"]);
        await using var load = new CheckedLoad(installation.Http, new(_ => installation.ServiceUrl("/"))
        {
            Clients = 6,
            PerSecond = LowRate,
            // Every write has a new key, so that no later write can hide a lost one.
            KeyOf = (client, number) => $"{(client == 0 ? "strong" : "load")}/{client}-{number}",
            ReadAfter = number => number % 2 == 0 ? number : number / 2,
            RetryLimit = TimeSpan.FromSeconds(60),
            RetriesUncertainRequests = true,
        });
        await cluster.UntilAsync("the first writes are acknowledged", () => Task.FromResult(load.Acknowledged.Count >= 100));
        cluster.Log.Write($"First start: {load.Check()}");

        var phases = new OrderedDictionary<string, Func<Task>>
        {
            ["upgrade"] = () => UpgradeAsync(cluster, installation, overlay),
            ["new-address"] = () => ReturnWithNewAddressAsync(cluster, installation),
            ["lost-volume"] = () => LoseEveryVolumeInTurnAsync(cluster, installation),
            ["eviction"] = () => EvictAsync(cluster, installation),
            ["autoscale"] = () => AutoscaleAsync(installation, load),
        };
        foreach (var name in selected ?? [.. phases.Keys])
        {
            Assert.True(phases.ContainsKey(name), $"{PhasesVariable} has '{name}', but the phases are {string.Join(", ", phases.Keys)}.");
            await phases[name]();
            cluster.Log.Write($"Phase {name}: {load.Check()}");
        }

        await load.StopAndVerifyAsync("strict=true");
        cluster.Log.Write($"All {load.Acknowledged.Count} acknowledged writes were read back");
        // The permanent nodes stop only when asked, and within the grace period.
        Assert.All(cluster.Context.Exits.Where(exit => Pods.Contains(exit.Pod)), exit => Assert.Equal((true, 0), (exit.WasDeleted, exit.Code)));
        // The others exit when they have left the ring. They are restarted, and may be deleted before they can handle SIGTERM.
        Assert.All(cluster.Context.Exits.Where(exit => !exit.WasDeleted), exit => Assert.Equal(0, exit.Code));
    }

    /// <summary>Registers the previous release's image, and returns an overlay of that release's own manifests.</summary>
    private static async Task<string> ReleasedOverlayAsync(TestCluster cluster)
    {
        var release = await ReleasedManifests.AddAsync(cluster, ReleasedBuild.Latest);
        return release.Overlay(Overlay);
    }

    private static async Task UpgradeAsync(TestCluster cluster, Installation installation, string overlay)
    {
        Assert.All(cluster.Agent.Pods, pod => Assert.Equal("akkakv:released", pod.Spec.Containers[0].Image));
        await cluster.KubectlAsync("apply", "-k", overlay);
        await installation.UntilUpgradedAsync();
    }

    /// <summary>The first seed node vanishes without closing its connections, and returns with its volume at another address.</summary>
    private static async Task ReturnWithNewAddressAsync(TestCluster cluster, Installation installation)
    {
        var before = await cluster.PodAsync(Pods[0]);
        var replica = await ReplicaIdAsync(installation, before);
        await cluster.Agent.WorkerOf(Pods[0]).PowerOffAsync();
        await cluster.Context.Api.CoreV1.DeleteNamespacedPodAsync(Pods[0], TestCluster.Namespace, gracePeriodSeconds: 0);

        var after = await UntilReplacedAsync(cluster, installation, before);
        Assert.NotEqual(before.Status.PodIP, after.Status.PodIP);
        Assert.Equal(replica, await ReplicaIdAsync(installation, after));
    }

    /// <summary>After this phase, an earlier write exists only if each node was rebuilt from the others.</summary>
    private static async Task LoseEveryVolumeInTurnAsync(TestCluster cluster, Installation installation)
    {
        foreach (var name in Pods)
        {
            var before = await cluster.PodAsync(name);
            var replica = await ReplicaIdAsync(installation, before);
            await cluster.Agent.WorkerOf(name).PowerOffAsync();
            await cluster.KubectlAsync("delete", "pvc", $"data-{name}", "--wait=false");
            await cluster.Context.Api.CoreV1.DeleteNamespacedPodAsync(name, TestCluster.Namespace, gracePeriodSeconds: 0);

            // As soon as the pod is ready, the disruption budget lets another one stop.
            await cluster.UntilAsync($"{name} is ready again", () =>
                Task.FromResult(cluster.Agent.Pods.Any(pod => pod.Name() == name && pod.Uid() != before.Uid() && Installation.IsReady(pod))));
            Assert.Equal(0, (int)(await installation.AdminAsync(await cluster.PodAsync(name), "/cluster/moves"))["pending"]!);

            var after = await UntilReplacedAsync(cluster, installation, before);
            Assert.NotEqual(replica, await ReplicaIdAsync(installation, after));
        }
    }

    /// <summary>Evicts two pods as fast as the disruption budget permits, as a drain of their machines would.</summary>
    private static async Task EvictAsync(TestCluster cluster, Installation installation)
    {
        var (first, second) = (await cluster.PodAsync(Pods[1]), await cluster.PodAsync(Pods[2]));
        await cluster.UntilAsync($"{first.Name()} is evicted", () => TryEvictAsync(cluster, first));
        Assert.False(await TryEvictAsync(cluster, second));

        await cluster.UntilAsync($"{second.Name()} is evicted", () => TryEvictAsync(cluster, second));
        var returned = await cluster.PodAsync(first.Name());
        Assert.NotEqual(first.Uid(), returned.Uid());
        Assert.True(returned.Status.ContainerStatuses.Single().Ready);
        await UntilReplacedAsync(cluster, installation, second);
    }

    /// <summary>Grows twice, because the second time the new pods get the retained volumes of nodes that have left the ring.</summary>
    private static async Task AutoscaleAsync(Installation installation, CheckedLoad load)
    {
        foreach (var (rate, nodes) in new[] { (HighRate, 5), (LowRate, 3), (HighRate, 5) })
        {
            load.SetRate(rate);
            await installation.UntilHealthyAsync(nodes);
        }
    }

    private static async Task<bool> TryEvictAsync(TestCluster cluster, V1Pod pod)
    {
        try
        {
            var eviction = new V1Eviction { Metadata = new() { Name = pod.Name(), NamespaceProperty = pod.Namespace() } };
            await cluster.Context.Api.CoreV1.CreateNamespacedPodEvictionAsync(eviction, pod.Name(), pod.Namespace());
            return true;
        }
        catch (HttpOperationException e) when (e.Response.StatusCode == HttpStatusCode.TooManyRequests)
        {
            Assert.Contains("disruption budget", e.Response.Content, StringComparison.Ordinal);
            return false;
        }
    }

    private static async Task<V1Pod> UntilReplacedAsync(TestCluster cluster, Installation installation, V1Pod before)
    {
        await cluster.UntilAsync($"{before.Name()} is gone", () => Task.FromResult(cluster.Agent.Pods.All(pod => pod.Uid() != before.Uid())));
        await installation.UntilHealthyAsync(3);
        return await cluster.PodAsync(before.Name());
    }

    private static async Task<string> ReplicaIdAsync(Installation installation, V1Pod pod)
    {
        var members = (await installation.AdminAsync(pod, "/cluster/status"))["members"]!.AsArray();
        return (string)members.Single(member => (bool?)member!["isSelf"] == true)!["replicaId"]!;
    }
}
