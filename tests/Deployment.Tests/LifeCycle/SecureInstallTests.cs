using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using k8s;
using k8s.Models;
using Xunit.Abstractions;

namespace AkkaKv.Deployment.Tests;

/// <summary>Installs the overlay with TLS, users and backups, and runs its pods.</summary>
[Soak("kubernetes")]
[Collection(nameof(TestCluster))]
public sealed class SecureInstallTests(ITestOutputHelper output) : IDisposable
{
    /// <summary>The secure overlay, with no backup until a test asks for one.</summary>
    private const string Overlay = """
        resources: [../secure]
        patches: [{ target: { kind: CronJob }, patch: '[{ "op": "add", "path": "/spec/suspend", "value": true }]' }]
        """;

    /// <summary>A node hashes the password at a user's first login, which takes many seconds on a busy machine.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(2);

    private readonly ManifestFolder _manifests = new();
    private readonly TlsSecret _tls = new();
    private readonly string _password = RandomNumberGenerator.GetHexString(24);

    public void Dispose()
    {
        _manifests.Dispose();
        _tls.Dispose();
    }

    [KubernetesFact]
    public async Task First_start_should_form_a_cluster_that_requires_a_login()
    {
        await using var cluster = await TestCluster.StartAsync(output);
        using var installation = new Installation(cluster, RequestTimeout, _tls);

        await InstallAsync(cluster, installation);

        await cluster.UntilAsync("every node rejects anonymous clients", async () =>
        {
            var nodes = cluster.Agent.Pods.Where(Installation.IsReady).Where(pod => pod.GetLabel("app.kubernetes.io/name") == "akkakv");
            var access = await Task.WhenAll(nodes.Select(pod => installation.AdminAsync(pod, "/cluster/access")));
            return access.Count(node => (string?)node["mode"] == "enforced") == 3;
        });
        Assert.Equal(HttpStatusCode.Unauthorized, await PutAsync(installation, "name", login: null));
        Assert.Equal(HttpStatusCode.NoContent, await PutAsync(installation, "name", $"root:{_password}"));
        var read = await cluster.ExecAsync("akkakv-2", ["env", "AKKAKV_USER=root", $"AKKAKV_PASSWORD={_password}", "akkakv", "get", "name"]);
        Assert.Contains("stored", read, StringComparison.Ordinal);
    }

    [KubernetesFact("weed")]
    public async Task CronJob_should_back_up_to_S3_and_a_later_apply_should_keep_the_users()
    {
        const int Keys = 200;
        await using var cluster = await TestCluster.StartAsync(output);
        await using var store = await ObjectStore.StartAsync(cluster);
        using var installation = new Installation(cluster, RequestTimeout, _tls);
        var overlay = await InstallAsync(cluster, installation);
        await cluster.ExecAsync("akkakv-0", ["akkakv", "user", "add", "shop"], input: _password);
        await cluster.ExecAsync("akkakv-0", ["akkakv", "user", "grant", "shop", "write", "cart/"]);

        await cluster.KubectlAsync("delete", "job", "akkakv-users", "--ignore-not-found");
        await cluster.KubectlAsync("apply", "-k", overlay);
        await UntilSucceededAsync(cluster, "akkakv-users");
        for (var key = 0; key < Keys; key++)
            Assert.Equal(HttpStatusCode.NoContent, await PutAsync(installation, $"cart/{key}", $"shop:{_password}"));
        Assert.Equal(HttpStatusCode.Forbidden, await PutAsync(installation, "name", $"shop:{_password}"));

        var entries = store.Variables.Append($"BACKUP_TARGET={ObjectStore.Target}").Select(entry => $"--from-literal={entry}");
        await cluster.KubectlAsync(["create", "secret", "generic", "akkakv-backup", .. entries]);
        await cluster.KubectlAsync("patch", "cronjob/akkakv-backup", "-p", """{"spec":{"suspend":false,"schedule":"* * * * *"}}""");
        await UntilSucceededAsync(cluster, "akkakv-backup");

        var verified = await cluster.ExecAsync("akkakv-0", ["env", .. store.Variables, "akkakv", "backup", "verify", ObjectStore.Target, "--json"]);
        Assert.Equal(Keys, (int)JsonNode.Parse(verified)!["backups"]![0]!["keys"]!);
    }

    private async Task<string> InstallAsync(TestCluster cluster, Installation installation)
    {
        var overlay = _manifests[_manifests.Overlay("ours", Overlay)];
        await installation.PrepareAsync(_manifests);
        await cluster.KubectlAsync("create", "secret", "generic", "akkakv-root", $"--from-literal=password={_password}");
        await installation.InstallAsync(overlay);
        // Whether or not the job has run yet.
        Assert.Equal(HttpStatusCode.Unauthorized, await PutAsync(installation, "name", login: null));
        await UntilSucceededAsync(cluster, "akkakv-users");
        return overlay;
    }

    private static Task UntilSucceededAsync(TestCluster cluster, string name) => cluster.UntilAsync($"the job {name} has succeeded", async () =>
    {
        var jobs = await cluster.Context.Api.BatchV1.ListNamespacedJobAsync(TestCluster.Namespace);
        return jobs.Items.Any(job => job.Name().StartsWith(name, StringComparison.Ordinal) && job.Status.Succeeded > 0);
    });

    private static async Task<HttpStatusCode> PutAsync(Installation installation, string key, string? login)
    {
        using var request = new HttpRequestMessage(HttpMethod.Put, installation.ServiceUrl($"/kv/{key}?value=stored"));
        if (login is not null) request.Headers.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));
        using var response = await installation.Http.SendAsync(request);
        return response.StatusCode;
    }
}
