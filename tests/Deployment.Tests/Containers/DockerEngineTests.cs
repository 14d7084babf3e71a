using Xunit.Abstractions;

namespace AkkaKv.Deployment.Tests;

[Soak("containers")]
public sealed class DockerEngineTests(ITestOutputHelper output)
{
    [KubernetesFact(Guest.Emulator, "docker-compose")]
    public async Task Compose_cluster_should_keep_its_data_through_a_kill_and_new_containers() =>
        Assert.Contains("keys have their values", await Guest.RunAsync("compose", output), StringComparison.Ordinal);
}
