using System.Diagnostics;
using System.Text.Json.Nodes;
using AkkaKv.Node;
using AkkaKv.Testing;
using k8s;
using k8s.Models;

namespace AkkaKv.Deployment.Tests;

/// <summary>Runs the shipped scrape job on a real Prometheus, which discovers a real node through the API server.</summary>
[Soak("kubernetes")]
public sealed class ScrapeJobTests(ApiServer server) : IClassFixture<ApiServer>
{
    [ProgramFact("prometheus", "kube-apiserver", "etcd", "kubectl", "kustomize")]
    public async Task Prometheus_should_scrape_a_pod_with_TLS_by_its_address()
    {
        using var secret = new TlsSecret();
        using var folder = new ManifestFolder();
        var (remote, metrics, web) = (LoopbackPorts.Reserve(), LoopbackPorts.Reserve(), LoopbackPorts.Reserve());
        await using var node = await AkkaKvNode.StartAsync(NodeSettings.FromHocon($$"""
            akkakv {
              node { name = akkakv-0, data-directory = "{{folder["data"]}}" }
              remote.port = {{remote}}, http.port = 0, metrics.port = {{metrics}}
              http.tls { enabled = on, certificate-file = "{{secret["tls.crt"]}}", key-file = "{{secret["tls.key"]}}" }
              cluster { seed-nodes = ["127.0.0.1:{{remote}}"], expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1, partitions = 8 }
            }
            """));
        await node.WhenServing;
        await CreatePodAsync((await folder.BuildAsync("base")).Template, metrics);

        await File.WriteAllTextAsync(folder["prometheus.yaml"], "global: { scrape_interval: 2s }\n"
            + Files.Text("docker/monitoring/prometheus-kubernetes.yaml")
                .Replace("/etc/prometheus/akkakv/ca.crt", secret["ca.crt"], StringComparison.Ordinal)
                .Replace("role: pod", $"role: pod\n        kubeconfig_file: {server.ConfigFile}", StringComparison.Ordinal));
        using var prometheus = Process.Start("prometheus",
        [
            $"--config.file={folder["prometheus.yaml"]}", $"--storage.tsdb.path={folder["series"]}",
            $"--web.listen-address=127.0.0.1:{web}", "--log.level=error",
        ]);
        try
        {
            using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{web}/api/v1/") };
            await server.UntilAsync(
                "the node's metrics arrive", async () => (await QueryAsync(http, "akkakv_ring_failures_survivable")).Count > 0);

            var target = Assert.Single(await QueryAsync(http, "up"))!["metric"]!;
            Assert.Equal(("akkakv", "akkakv-0"), ((string?)target["job"], (string?)target["instance"]));
        }
        finally
        {
            prometheus.Kill();
            await prometheus.WaitForExitAsync();
        }
    }

    private static async Task<JsonArray> QueryAsync(HttpClient http, string query)
    {
        try
        {
            return JsonNode.Parse(await http.GetStringAsync(new Uri($"query?query={query}", UriKind.Relative)))!["data"]!["result"]!.AsArray();
        }
        catch (HttpRequestException)
        {
            // Prometheus is still starting.
            return [];
        }
    }

    /// <summary>Creates a pod from the template, whose metrics port is on loopback.</summary>
    private async Task CreatePodAsync(V1PodTemplateSpec template, int metricsPort)
    {
        await server.KubectlAsync("apply", "-f", Files.Kubernetes("base/namespace.yaml"));
        await server.KubectlAsync("apply", "-k", Files.Kubernetes("base"));
        var container = template.Spec.Containers.Single();
        container.Ports.Single(port => port.Name == "metrics").ContainerPort = metricsPort;
        (template.Metadata.Name, container.VolumeMounts) = ("akkakv-0", null);
        using var api = server.Connect();
        var pod = await api.CoreV1.CreateNamespacedPodAsync(new V1Pod { Metadata = template.Metadata, Spec = template.Spec }, "akkakv");
        pod.Status = new() { Phase = "Running", PodIP = "127.0.0.1", QosClass = pod.Status.QosClass };
        await api.CoreV1.ReplaceNamespacedPodStatusAsync(pod, pod.Name(), "akkakv");
    }
}
