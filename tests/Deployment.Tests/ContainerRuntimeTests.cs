using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Deployment.Tests;

/// <summary>Runs the image in real container runtimes, in the emulated guest that <c>.ci/containers/prepare</c> builds.</summary>
[Soak("containers")]
public sealed class ContainerRuntimeTests(ITestOutputHelper output)
{
    private const string Emulator = "qemu-system-x86_64";

    [KubernetesFact(Emulator, "docker-compose")]
    public Task Compose_cluster_should_keep_its_data_through_a_kill_and_new_containers() => RunAsync("compose");

    [KubernetesFact(Emulator, "coredns", "helm")]
    public Task Chart_should_serve_every_request_while_a_kubelet_replaces_its_pods() => RunAsync("kubernetes");

    private async Task RunAsync(string scenario)
    {
        var guest = Environment.GetEnvironmentVariable("AKKAKV_GUEST")
            ?? throw new InvalidOperationException("Run '.ci/soak containers', or set AKKAKV_GUEST to a prepared directory.");
        var start = Command.StartInfo("bash", [$".ci/containers/{scenario}", guest], Command.Repository);

        var (exitCode, progress, errors) = await Command.TryRunAsync(start, limit: TimeSpan.FromHours(1));

        output.WriteLine(progress);
        Assert.True(exitCode == 0, errors);
        Assert.Contains("keys have their values", progress, StringComparison.Ordinal);
    }
}
