using Xunit.Abstractions;

namespace AkkaKv.Deployment.Tests;

[Soak("containers")]
public sealed class RealKubeletTests(ITestOutputHelper output)
{
    [KubernetesFact(Guest.Emulator, "coredns", "helm")]
    public async Task Chart_should_serve_every_request_while_a_kubelet_replaces_its_pods() =>
        Assert.Contains("keys have their values", await Guest.RunAsync("kubernetes", output), StringComparison.Ordinal);
}
