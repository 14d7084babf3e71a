using System.Globalization;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>Runs the smoke test in <c>docker/</c> against the build output, with the image's layout and configuration.</summary>
[Soak("tools")]
public sealed class SmokeTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(8);

    [ProgramFact("bash", "curl")]
    public async Task Smoke_test_should_pass_on_the_build_output()
    {
        var start = Command.StartInfo(
            "bash", [Path.Combine(Command.Repository, "docker", "smoke.sh"), "published", AppContext.BaseDirectory]);
        start.Environment["PORTS"] = string.Join(' ', ProcessCluster.FreePorts(6).Select(port => port.ToString(CultureInfo.InvariantCulture)));
        var (exitCode, output, error) = await Command.TryRunAsync(start, limit: Limit);
        Assert.True(exitCode == 0, $"{output}\n{error}");
    }
}
