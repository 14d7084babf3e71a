using System.Diagnostics;
using System.Globalization;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>Runs the smoke test in <c>docker/</c> against the build output, with the image's layout and configuration.</summary>
[Trait("Category", "Slow")]
public sealed class SmokeTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(8);

    [ProgramFact("bash", "curl")]
    [Trait("Category", "Soak")]
    public async Task Smoke_test_should_pass_on_the_build_output()
    {
        var start = new ProcessStartInfo("bash", [Path.Combine(Root(), "docker", "smoke.sh"), "published", AppContext.BaseDirectory])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment["PORTS"] = string.Join(' ', ProcessCluster.FreePorts(6).Select(port => port.ToString(CultureInfo.InvariantCulture)));
        using var smoke = Process.Start(start)!;
        using var limit = new CancellationTokenSource(Limit);
        var (said, complained) = (smoke.StandardOutput.ReadToEndAsync(CancellationToken.None), smoke.StandardError.ReadToEndAsync(CancellationToken.None));
        try
        {
            await smoke.WaitForExitAsync(limit.Token);
        }
        catch (OperationCanceledException)
        {
            smoke.Kill(entireProcessTree: true);
        }

        Assert.True(smoke is { HasExited: true, ExitCode: 0 }, $"{await said}\n{await complained}");
    }

    private static string Root()
    {
        var folder = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(folder.FullName, "AkkaKv.sln"))) folder = folder.Parent!;
        return folder.FullName;
    }
}
