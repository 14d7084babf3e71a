namespace AkkaKv.Cluster.Tests;

/// <summary>Deletes the keys of each application, which must then start again with no data.</summary>
internal sealed class DeleteByPrefix : Procedure
{
    public static async Task DeleteAsync(Scenario scenario)
    {
        await scenario.StopApplicationsAsync();
        await scenario.ForEachAsync(
            "delete the prefix", application => scenario.Cluster.JsonAsync("delete", "--prefix", application.Prefix, "--yes"));
    }

    public override async Task RunAsync(Scenario scenario)
    {
        await DeleteAsync(scenario);
        foreach (var workload in scenario.Workloads) workload.Expect(ProcedureEffect.Deleted, new StepRange(0, 0));
    }
}
