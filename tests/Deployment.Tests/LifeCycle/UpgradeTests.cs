using System.Security.Cryptography;
using System.Text;
using AkkaKv.Cluster.Tests;
using AkkaKv.Testing;
using k8s;
using k8s.Models;
using Xunit.Abstractions;

namespace AkkaKv.Deployment.Tests;

/// <summary>Upgrades each kind of installation of 0.5.0 under client load, and an older one, as the manual describes.</summary>
[Soak("kubernetes")]
[Collection(nameof(TestCluster))]
public sealed class UpgradeTests(ITestOutputHelper output) : IDisposable
{
    private const string Base = "resources: [../../base]\n";
    private const string WithUsers = $"{Base}components: [../../components/users]\n";

    /// <summary>A node hashes the password at a user's first login, which takes many seconds on a busy machine.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(20);

    private readonly ManifestFolder _manifests = new();
    private readonly TlsSecret _tls = new();
    private readonly string _password = RandomNumberGenerator.GetHexString(24);

    public void Dispose()
    {
        _manifests.Dispose();
        _tls.Dispose();
    }

    [KubernetesFact("git")]
    public Task Plaintext_cluster_should_stay_open_and_survive_an_apply_of_the_base() =>
        UpgradeOpenClusterAsync(usesTls: false, before: Base, after: $"{Base}components: [{ManifestFolder.Open}]\n");

    [KubernetesFact("git")]
    public Task Cluster_with_only_TLS_should_stay_open_and_survive_an_apply_of_the_base() => UpgradeOpenClusterAsync(
        usesTls: true, before: $"{Base}components: [../../components/tls]\n", after: $"{Base}components: [../../components/anonymous]\n");

    [KubernetesFact("git")]
    public async Task Cluster_with_users_should_keep_its_overlay()
    {
        await using var cluster = await TestCluster.StartAsync(output);
        using var installation = new Installation(cluster, RequestTimeout, _tls);
        await InstallAsync(cluster, installation, WithUsers);
        await UntilJobCompletesAsync(cluster);
        await cluster.KubectlAsync("delete", "job/akkakv-users");
        LogIn(installation);
        await using var load = await StartLoadAsync(cluster, installation);

        await cluster.KubectlAsync("apply", "-k", _manifests[_manifests.Overlay("ours", WithUsers)]);

        await UntilJobCompletesAsync(cluster);
        await installation.UntilUpgradedAsync();
        await load.StopAndVerifyAsync("strict=true");
    }

    [KubernetesFact("git", "helm")]
    public async Task Chart_should_keep_its_values()
    {
        await using var cluster = await TestCluster.StartAsync(output);
        using var installation = new Installation(cluster, RequestTimeout, _tls);
        var release = await ReleasedManifests.AddAsync(cluster, ReleasedBuild.Latest);
        await installation.CreateNamespaceAsync(_manifests);
        await CreatePasswordAsync(cluster);
        await cluster.HelmAsync("install", "akkakv", release.Chart, $"--set=image.tag={ReleasedManifests.Tag}");
        await installation.UntilHealthyAsync(3);
        LogIn(installation);
        await using var load = await StartLoadAsync(cluster, installation);

        await cluster.HelmAsync("upgrade", "akkakv", Chart.Folder, "--set=image.tag=latest");

        await installation.UntilUpgradedAsync();
        await load.StopAndVerifyAsync("strict=true");
    }

    [KubernetesFact("git", "helm")]
    public async Task Chart_of_an_unsupported_release_should_stop_at_the_first_pod_until_all_are_deleted()
    {
        await using var cluster = await TestCluster.StartAsync(output);
        using var installation = new Installation(cluster, RequestTimeout, _tls);
        var release = await ReleasedManifests.AddAsync(cluster, ReleasedBuild.Unsupported);
        await installation.CreateNamespaceAsync(_manifests);
        await CreatePasswordAsync(cluster);
        await cluster.HelmAsync("install", "akkakv", release.Chart, $"--set=image.tag={ReleasedManifests.Tag}");
        await installation.UntilHealthyAsync(3);
        LogIn(installation);
        await using var load = await StartLoadAsync(cluster, installation);

        await cluster.HelmAsync("upgrade", "akkakv", Chart.Folder, "--set=image.tag=latest");

        await cluster.UntilAsync("the first pod is held", () =>
            Task.FromResult(cluster.Log.Tails().Contains("runs an earlier release", StringComparison.Ordinal)));
        await load.WaitForRequestsAsync(20);
        Assert.DoesNotContain(cluster.Context.Exits, exit => exit.Pod is "akkakv-0" or "akkakv-1");

        await cluster.KubectlAsync("delete", "pod", "akkakv-0", "akkakv-1");

        await installation.UntilUpgradedAsync();
        await load.StopAndVerifyAsync("strict=true");
    }

    private static Task<string> UntilJobCompletesAsync(TestCluster cluster) =>
        cluster.KubectlAsync("wait", "job/akkakv-users", "--for=condition=Complete", "--timeout=100s");

    private static async Task<CheckedLoad> StartLoadAsync(TestCluster cluster, Installation installation)
    {
        var load = new CheckedLoad(installation.Http, new(_ => installation.ServiceUrl("/"))
        {
            Clients = 2,
            PerSecond = 20,
            KeyOf = (client, number) => $"load/{client}-{number}",
            RetryLimit = TimeSpan.FromSeconds(60),
            RetriesUncertainRequests = true,
        });
        await cluster.UntilAsync("the first writes are acknowledged", () => Task.FromResult(load.Acknowledged.Count >= 10));
        return load;
    }

    /// <summary>All secrets exist, so only the node's refusal to start stops the rollout of the mistaken apply.</summary>
    private async Task UpgradeOpenClusterAsync(bool usesTls, string before, string after)
    {
        await using var cluster = await TestCluster.StartAsync(output);
        using var installation = new Installation(cluster, RequestTimeout, usesTls ? _tls : null);
        await InstallAsync(cluster, installation, before);
        if (!usesTls) await cluster.KubectlAsync("create", "secret", "generic", "akkakv-tls", $"--from-file={_tls.Folder}");
        await using var load = await StartLoadAsync(cluster, installation);

        await cluster.KubectlAsync("apply", "-k", _manifests[_manifests.Overlay("mistaken", WithUsers)]);

        await cluster.UntilAsync("the first pod refuses to start", () =>
            Task.FromResult(cluster.Context.Exits.Any(exit => exit is { Pod: "akkakv-2", WasDeleted: false, Code: not 0 })));
        await load.WaitForRequestsAsync(20);
        Assert.DoesNotContain(cluster.Context.Exits, exit => exit.Pod is "akkakv-0" or "akkakv-1");

        var set = await cluster.Context.Api.AppsV1.ReadNamespacedStatefulSetAsync("akkakv", TestCluster.Namespace);
        await cluster.KubectlAsync("annotate", "statefulset/akkakv", $"akkakv/repair-generation={set.Generation()}");
        await cluster.KubectlAsync("apply", "-k", _manifests[_manifests.Overlay("ours", after)]);
        await cluster.KubectlAsync("delete", "job/akkakv-users", "--ignore-not-found");

        await installation.UntilUpgradedAsync();
        await load.StopAndVerifyAsync("strict=true");
    }

    private async Task InstallAsync(TestCluster cluster, Installation installation, string overlay)
    {
        var release = await ReleasedManifests.AddAsync(cluster, ReleasedBuild.Latest);
        await installation.PrepareAsync(_manifests);
        await CreatePasswordAsync(cluster);
        await installation.InstallAsync(release.Overlay(overlay));
    }

    private Task<string> CreatePasswordAsync(TestCluster cluster) =>
        cluster.KubectlAsync("create", "secret", "generic", "akkakv-root", $"--from-literal=password={_password}");

    private void LogIn(Installation installation) => installation.Http.DefaultRequestHeaders.Authorization =
        new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"root:{_password}")));
}
