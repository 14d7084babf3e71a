using System.Net;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using k8s;
using k8s.Models;

namespace AkkaKv.Deployment.Tests;

/// <summary>AkkaKv in a <see cref="TestCluster"/>, installed and observed as docs/operate/kubernetes.md describes.</summary>
/// <param name="cluster">The Kubernetes cluster.</param>
/// <param name="timeout">The time limit of an HTTP request.</param>
/// <param name="tls">The nodes' certificate, or null for plaintext.</param>
internal sealed class Installation(TestCluster cluster, TimeSpan timeout, TlsSecret? tls = null) : IDisposable
{
    /// <summary>The only finding that depends on the machine that runs the test.</summary>
    private const string MachineFinding = "disk-space";

    private readonly string _adminToken = RandomNumberGenerator.GetHexString(48);

    /// <summary>A client that presents the service's name to whichever pod it connects to.</summary>
    public HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false, SslOptions = { CertificateChainPolicy = tls?.Trust() } })
    {
        Timeout = timeout,
        DefaultRequestHeaders = { Host = "akkakv.akkakv.svc:8080" },
    };

    /// <summary>The URL of one of the client service's endpoints, chosen at random as kube-proxy does.</summary>
    /// <exception cref="HttpRequestException">No pod is ready.</exception>
    public Uri ServiceUrl(string path) => cluster.Agent.EndpointsOf("akkakv") is [_, ..] endpoints
        ? UrlOf(endpoints[Random.Shared.Next(endpoints.Length)], path)
        : throw new HttpRequestException("The service has no endpoints.");

    /// <summary>Creates what must exist before the first apply.</summary>
    public async Task PrepareAsync(ManifestFolder manifests)
    {
        await cluster.KubectlAsync("apply", "-f", manifests["guard.yaml"]);
        await CreateNamespaceAsync(manifests);
    }

    /// <summary>Creates the namespace with the admin token and the certificate.</summary>
    public async Task CreateNamespaceAsync(ManifestFolder manifests)
    {
        await cluster.KubectlAsync("apply", "-f", manifests["base/namespace.yaml"]);
        await cluster.KubectlAsync("create", "secret", "generic", "akkakv-admin", $"--from-literal=token={_adminToken}");
        if (tls is not null) await cluster.KubectlAsync("create", "secret", "generic", "akkakv-tls", $"--from-file={tls.Folder}");
    }

    /// <summary>Applies an overlay, scales it to three nodes, and waits for them.</summary>
    public async Task InstallAsync(string overlay)
    {
        await cluster.KubectlAsync("apply", "-k", overlay);
        await cluster.KubectlAsync("scale", "statefulset/akkakv", "--replicas=3");
        await UntilHealthyAsync(3);
    }

    /// <summary>Waits until this many pods are ready and up to date, and each reports a ring of them all, with no moves and no findings.</summary>
    public Task UntilHealthyAsync(int nodes)
    {
        string? problem = null;
        return cluster.UntilAsync($"{nodes} nodes are healthy", async () => (problem = await ProblemAsync(nodes)) is null, () => problem!);
    }

    /// <summary>Waits until a rollout has given three nodes the current image, and they are healthy.</summary>
    public async Task UntilUpgradedAsync()
    {
        foreach (var name in new[] { "akkakv-2", "akkakv-1", "akkakv-0" })
        {
            await cluster.UntilAsync($"{name} has the new image", () =>
                Task.FromResult(cluster.Agent.Pods.Any(pod => pod.Name() == name && pod.Spec.Containers[0].Image == "akkakv:latest")));
        }

        await UntilHealthyAsync(3);
    }

    /// <summary>Reads an admin route of one pod.</summary>
    public async Task<JsonNode> AdminAsync(V1Pod pod, string path)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, UrlOf(pod.Status.PodIP, path));
        request.Headers.Authorization = new("Bearer", _adminToken);
        using var response = await Http.SendAsync(request);
        var body = await response.Content.ReadAsStringAsync();
        return response.StatusCode == HttpStatusCode.OK ? JsonNode.Parse(body)! : throw new HttpRequestException($"{path}: {body}");
    }

    public static bool IsReady(V1Pod pod) =>
        pod.DeletionTimestamp() is null && pod.Status.Conditions?.Any(condition => condition is { Type: "Ready", Status: "True" }) == true;

    public void Dispose() => Http.Dispose();

    private async Task<string?> ProblemAsync(int nodes)
    {
        var pods = cluster.Agent.Pods.Where(pod => pod.GetLabel("app.kubernetes.io/name") == "akkakv").ToList();
        if (pods.Count != nodes || !pods.TrueForAll(IsReady)) return "The pods are not ready.";
        var sets = (await cluster.Context.Api.AppsV1.ListNamespacedStatefulSetAsync(TestCluster.Namespace)).Items;
        var isRolledOut = sets.Sum(set => set.Spec.Replicas) == nodes && sets.All(set => set.Status.ObservedGeneration == set.Generation()
            && set.Status.UpdatedReplicas == set.Spec.Replicas && set.Status.ReadyReplicas == set.Spec.Replicas);
        if (!isRolledOut) return "The rollout is not complete.";
        try
        {
            var clusterIds = new HashSet<string?>();
            foreach (var pod in pods)
            {
                var status = await AdminAsync(pod, "/cluster/status");
                var moves = await AdminAsync(pod, "/cluster/moves");
                var members = status["members"]!.AsArray();
                var isHealthy = members.Count == nodes && members.All(member => (string?)member!["state"] == "up")
                    && (int?)status["failuresSurvivable"] >= 1 && (int)moves["pending"]! + (int)moves["moved"]! == 0
                    && status["allFindings"]!.AsArray().All(finding => (string?)finding!["kind"] == MachineFinding);
                if (!isHealthy) return $"{pod.Name()} reports {status.ToJsonString()} and {moves.ToJsonString()}";
                clusterIds.Add((string?)status["clusterId"]);
            }

            Assert.Single(clusterIds);
            return null;
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            return e.Message;
        }
    }

    private Uri UrlOf(string address, string path) => new($"{(tls is null ? "http" : "https")}://{address}:8080{path}");
}
