using System.Globalization;
using System.Security.Cryptography;
using AkkaKv.Cli.Tests;

namespace AkkaKv.Cluster.Tests;

/// <summary>A restore of a backup that was taken while the applications wrote.</summary>
internal abstract class RestoreProcedure : Procedure
{
    /// <summary>Returns the steps that the backup may contain. The applications then write more, which it does not contain.</summary>
    protected static async Task<Dictionary<Workload, StepRange>> BackUpAsync(Scenario scenario, params string[] options)
    {
        var steps = await scenario.WhileWritingAsync(
            () => scenario.Cluster.JsonAsync(["backup", "create", scenario.Folder["backups"], .. options]));
        await scenario.WriteAsync("after the backup");
        return steps;
    }

    protected static Task RestoreAsync(Scenario scenario, params string[] options) =>
        scenario.Cluster.JsonAsync(["backup", "restore", scenario.Folder["backups"], .. options]);
}

internal sealed class RestoreIntoNewCluster : RestoreProcedure
{
    public int TargetNodes { get; init; } = 1;

    public bool IsIncremental { get; init; }

    public bool IsEncrypted { get; init; }

    public override async Task RunAsync(Scenario scenario)
    {
        string[] options = IsEncrypted ? ["--key-file", scenario.Folder.Write("key", RandomNumberGenerator.GetHexString(64))] : [];
        if (IsIncremental) await BackUpAsync(scenario, options);
        scenario.Expect(ProcedureEffect.Copied, await BackUpAsync(scenario, options));
        var backups = await CliRun.Of(["backup", "list", scenario.Folder["backups"], "--json", .. options]);
        Assert.Equal(IsIncremental, backups.Text.Contains("parentId", StringComparison.Ordinal));

        await scenario.ReplaceClusterAsync(TargetNodes, Scenario.HoconWithoutRules);
        await RestoreAsync(scenario, options);
    }
}

/// <summary>Restores one application at a time into a new cluster.</summary>
internal sealed class RestoreByPrefix : RestoreProcedure
{
    public override async Task RunAsync(Scenario scenario)
    {
        scenario.Expect(ProcedureEffect.Copied, await BackUpAsync(scenario));
        await scenario.ReplaceClusterAsync(1, Scenario.HoconWithoutRules);
        await scenario.ForEachAsync("restore the prefix", application => RestoreAsync(scenario, "--prefix", application.Prefix));
    }
}

/// <summary>Selects the earlier of two backups by its time.</summary>
internal sealed class RestoreAtTime : RestoreProcedure
{
    public override async Task RunAsync(Scenario scenario)
    {
        scenario.Expect(ProcedureEffect.Copied, await BackUpAsync(scenario));
        var time = DateTimeOffset.UtcNow.ToString("O", CultureInfo.InvariantCulture);
        await BackUpAsync(scenario);
        await scenario.ReplaceClusterAsync(1, Scenario.HoconWithoutRules);
        await RestoreAsync(scenario, "--at", time);
    }
}

internal sealed class RestoreOverExistingKeys : RestoreProcedure
{
    public override async Task RunAsync(Scenario scenario)
    {
        scenario.Expect(ProcedureEffect.RolledBack, await BackUpAsync(scenario));
        await scenario.StopApplicationsAsync();
        await RestoreAsync(scenario, "--overwrite");
    }
}

/// <summary>Undoes a deletion with <c>--missing-only</c>.</summary>
internal sealed class RestoreDeletedKeys : RestoreProcedure
{
    public override async Task RunAsync(Scenario scenario)
    {
        scenario.Expect(ProcedureEffect.RolledBack, await BackUpAsync(scenario));
        await DeleteByPrefix.DeleteAsync(scenario);
        await RestoreAsync(scenario, "--missing-only", "--allow-loss");
    }
}

/// <summary>With <c>--missing-only</c>, running applications keep their writes, although keys that they have deleted come back.</summary>
internal sealed class RestoreWhileWriting : RestoreProcedure
{
    public override async Task RunAsync(Scenario scenario)
    {
        await BackUpAsync(scenario);
        await scenario.WhileWritingAsync(() => RestoreAsync(scenario, "--missing-only", "--allow-loss"));
    }
}
