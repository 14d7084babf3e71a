using AkkaKv.Cli;

namespace AkkaKv.Cluster.Tests;

/// <summary>A change of consistency rules, which must either take effect or be refused without changing anything.</summary>
internal abstract class RuleProcedure : Procedure
{
    /// <summary>Returns false if the cluster refused the change.</summary>
    protected static async Task<bool> TryChangeAsync(InProcessCluster cluster, string prefix, string policy)
    {
        var rules = await RulesAsync(cluster);
        var run = await cluster.RunAsync("cluster", "rule", prefix, policy);
        if (run.ExitCode == ExitCode.Success) run = await cluster.RunAsync("cluster", "commit", "--timeout", "60s", "--json");
        if (run.ExitCode == ExitCode.Success)
        {
            Assert.Empty(run.Json.GetProperty("pendingRules").EnumerateArray());
            return true;
        }

        await cluster.JsonAsync("cluster", "clear");
        Assert.Contains(prefix, run.Error, StringComparison.Ordinal);
        Assert.Equal(rules, await RulesAsync(cluster));
        return false;
    }

    protected static async Task ChangeAsync(InProcessCluster cluster, string prefix, string policy) =>
        Assert.True(await TryChangeAsync(cluster, prefix, policy), $"The rule '{policy}' for '{prefix}' was refused.");

    private static async Task<string> RulesAsync(InProcessCluster cluster) =>
        (await cluster.JsonAsync("cluster", "rules")).GetProperty("rules").GetRawText();
}

/// <summary>Gives all ordinary keys another policy and then the default one again, while the applications write.</summary>
internal sealed class ChangeOrdinaryKeys(string policy) : RuleProcedure
{
    /// <summary>More than the number of siblings that a key can have.</summary>
    private const int StepsUnderRule = 110;

    public override async Task RunAsync(Scenario scenario)
    {
        await ChangeAllAsync(scenario, policy);
        await Task.WhenAll(WithOrdinaryKeys(scenario).Select(workload => workload.WriteAsync(StepsUnderRule, "under the rule")));
        await scenario.StopApplicationsAsync();
        await scenario.ContinueAsync("after a restart under the rule");
        await ChangeAllAsync(scenario, "ordinary");
    }

    private static IEnumerable<Workload> WithOrdinaryKeys(Scenario scenario) =>
        scenario.Workloads.Where(workload => workload.Application.StrongPrefix != workload.Application.Prefix);

    private static async Task ChangeAllAsync(Scenario scenario, string policy)
    {
        foreach (var workload in WithOrdinaryKeys(scenario))
        {
            var change = workload.AttemptAsync(
                "change the rule", () => ChangeAsync(scenario.Cluster, workload.Application.Prefix, policy));
            await workload.WriteUntilAsync(change);
            await change;
        }
    }
}

/// <summary>
/// Makes strong keys ordinary and then strong again. In between, the keys must remain exportable, and a write must either succeed or be
/// refused with an error that names the missing rule.
/// </summary>
internal sealed class MakeKeysOrdinary : RuleProcedure
{
    public override async Task RunAsync(Scenario scenario)
    {
        foreach (var workload in scenario.Workloads)
        {
            if (workload.Application.StrongPrefix is not { } prefix) continue;
            await workload.AttemptAsync("change the rule", async () =>
            {
                if (!await TryChangeAsync(scenario.Cluster, prefix, "ordinary")) return;
                await workload.WriteUnlessRefusedAsync(error => error.Message.Contains("strong", StringComparison.Ordinal));
                var export = await scenario.Cluster.RunAsync("export", scenario.Folder["export.jsonl"], "--prefix", prefix);
                await ChangeAsync(scenario.Cluster, prefix, "strong");
                Assert.True(export.ExitCode == ExitCode.Success, $"The ordinary keys cannot be exported: {export.Error}");
            });
        }
    }
}
