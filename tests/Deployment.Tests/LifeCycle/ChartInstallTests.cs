using System.Text;
using k8s;
using k8s.Models;
using Xunit.Abstractions;

namespace AkkaKv.Deployment.Tests;

/// <summary>Installs the Helm chart with its defaults, and runs its pods.</summary>
[Soak("kubernetes")]
[Collection(nameof(TestCluster))]
public sealed class ChartInstallTests(ITestOutputHelper output)
{
    private const string Password = "a password for the shop";

    [KubernetesFact("helm")]
    public async Task One_command_should_give_three_nodes_that_require_TLS_and_a_login()
    {
        await using var cluster = await TestCluster.StartAsync(output);

        await cluster.HelmAsync("install", "shop", Chart.Folder, "--create-namespace");

        await cluster.UntilAsync("three nodes are ready", () => Task.FromResult(cluster.Agent.Pods.Count(Installation.IsReady) == 3));
        var secret = await cluster.Context.Api.CoreV1.ReadNamespacedSecretAsync("shop-akkakv-root", TestCluster.Namespace);
        string[] asRoot = ["env", "AKKAKV_USER=root", $"AKKAKV_PASSWORD={Encoding.UTF8.GetString(secret.Data["password"])}", "akkakv"];
        await cluster.ExecAsync("shop-akkakv-1", [.. asRoot, "put", "name", "stored", "--timeout", "60s"]);
        var anonymous = await cluster.Agent.WorkerOf("shop-akkakv-2").ExecAsync(["akkakv", "get", "name"], "");
        Assert.NotEqual(0, anonymous.ExitCode);

        var before = await VersionsAsync(cluster);
        var login = new V1Secret { Metadata = new() { Name = "login" }, StringData = new Dictionary<string, string> { ["password"] = Password } };
        await cluster.Context.Api.CoreV1.CreateNamespacedSecretAsync(login, TestCluster.Namespace);
        await cluster.HelmAsync(
            "upgrade", "shop", Chart.Folder,
            """--set-json=users.applications=[{"name":"shop","existingSecret":"login","grants":[{"right":"read","prefix":"na"}]}]""");

        Assert.Equal(before, await VersionsAsync(cluster));
        var read = await cluster.ExecAsync("shop-akkakv-1", [.. asRoot, "get", "name", "--timeout", "60s"]);
        Assert.Contains("stored", read, StringComparison.Ordinal);
        string[] asShop = ["env", "AKKAKV_USER=shop", $"AKKAKV_PASSWORD={Password}", "akkakv"];
        Assert.Equal(read, await cluster.ExecAsync("shop-akkakv-1", [.. asShop, "get", "name", "--timeout", "60s"]));
        Assert.NotEqual(0, (await cluster.Agent.WorkerOf("shop-akkakv-1").ExecAsync([.. asShop, "put", "name", "other"], "")).ExitCode);
    }

    private static async Task<List<string>> VersionsAsync(TestCluster cluster)
    {
        var api = cluster.Context.Api;
        var set = await api.AppsV1.ReadNamespacedStatefulSetAsync("shop-akkakv", TestCluster.Namespace);
        var secrets = await api.CoreV1.ListNamespacedSecretAsync(TestCluster.Namespace, labelSelector: "app.kubernetes.io/name=akkakv");
        Assert.Equal(3, secrets.Items.Count);
        return [$"{set.Generation()}", .. secrets.Items.Select(secret => secret.ResourceVersion())];
    }
}
