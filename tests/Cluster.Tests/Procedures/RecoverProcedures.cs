using AkkaKv.Node.Tests;

namespace AkkaKv.Cluster.Tests;

/// <summary>Loses two of three nodes after the applications have stopped. The survivor has a replica of every key.</summary>
internal sealed class RecoverLostMajority : Procedure
{
    public override async Task RunAsync(Scenario scenario)
    {
        await scenario.StopApplicationsAsync();
        await Task.WhenAll(scenario.Cluster.StopNodeAsync(1), scenario.Cluster.StopNodeAsync(2));
        await scenario.Cluster.UntilUpAsync(1);
        await scenario.Cluster.JsonAsync("cluster", "recover", "--lost", "n1", "--lost", "n2");
        await scenario.UntilMovesAreDoneAsync(1);
    }
}

/// <summary>Returns all nodes to earlier copies of their data directories.</summary>
internal sealed class RecoverDataDirectories : Procedure
{
    public override async Task RunAsync(Scenario scenario)
    {
        var cluster = scenario.Cluster;
        await RestartAsync(scenario, node => TempDirectory.Copy(cluster.DataDirectoryOf(node), scenario.Folder[$"n{node}"]));
        await cluster.UntilUpAsync(Nodes);
        await scenario.ContinueAsync("after the copy");

        await RestartAsync(scenario, node =>
        {
            Directory.Delete(cluster.DataDirectoryOf(node), recursive: true);
            TempDirectory.Copy(scenario.Folder[$"n{node}"], cluster.DataDirectoryOf(node));
        });
        await cluster.UntilUpAsync(Nodes);
        await cluster.JsonAsync("cluster", "recover", "--restored");
        await scenario.UntilMovesAreDoneAsync(Nodes);
        foreach (var workload in scenario.Workloads) workload.Expect(ProcedureEffect.RolledBack, new StepRange(0, 0));
    }

    private async Task RestartAsync(Scenario scenario, Action<int> whileStopped)
    {
        var nodes = Enumerable.Range(0, Nodes).ToList();
        await scenario.StopApplicationsAsync();
        await Task.WhenAll(nodes.Select(scenario.Cluster.StopNodeAsync));
        nodes.ForEach(whileStopped);
        await Task.WhenAll(nodes.Select(node => scenario.Cluster.StartNodeAsync(node, scenario.Hocon)));
    }
}
