namespace AkkaKv.Cluster.Tests;

/// <summary>Moves all keys to a new cluster through a file.</summary>
internal sealed class ExportAndImport : Procedure
{
    /// <summary>True if the applications write during the export.</summary>
    public bool IsLive { get; init; }

    public override async Task RunAsync(Scenario scenario)
    {
        var file = scenario.Folder["export.jsonl"];
        if (IsLive)
        {
            scenario.Expect(ProcedureEffect.Copied, await scenario.WhileWritingAsync(() => scenario.Cluster.JsonAsync("export", file)));
        }
        else
        {
            await scenario.StopApplicationsAsync();
            await scenario.Cluster.JsonAsync("export", file);
            scenario.Expect(ProcedureEffect.Copied, scenario.Acknowledged());
        }

        // An export has no rules, so the operator configures them.
        await scenario.ReplaceClusterAsync(1, scenario.Hocon);
        await scenario.Cluster.JsonAsync("import", file);

        // An export is not a snapshot, so it can contain part of a transaction.
        if (IsLive) await scenario.ForEachAsync("reconcile", application => application.ReconcileAsync(scenario.Cluster.Client));
    }
}
