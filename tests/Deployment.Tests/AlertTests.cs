using AkkaKv.Testing;

namespace AkkaKv.Deployment.Tests;

/// <summary>Evaluates the alert rules on the samples in <c>alerts.test.yaml</c>.</summary>
[Soak("kubernetes")]
public sealed class AlertTests
{
    [ProgramFact("promtool")]
    public async Task Backup_alerts_should_fire_unless_the_cluster_has_a_recent_backup_or_needs_none()
    {
        var samples = Path.Combine(Files.Root, "tests", "Deployment.Tests", "alerts.test.yaml");

        var (exitCode, output, error) = await Command.TryRunAsync(Command.StartInfo("promtool", ["test", "rules", samples]));

        Assert.True(exitCode == 0, output + error);
    }
}
