namespace AkkaKv.Cluster.Tests;

/// <summary>Commits changes to the ring one after the other, while the applications write.</summary>
/// <param name="changes">The arguments of <c>akkakv cluster</c> that stage each change.</param>
internal sealed class ChangeRing(params string[] changes) : Procedure
{
    /// <summary>The size of the cluster afterward.</summary>
    public int RemainingNodes { get; init; } = 3;

    public override async Task RunAsync(Scenario scenario)
    {
        foreach (var change in changes)
        {
            await scenario.WhileWritingAsync(async () =>
            {
                await scenario.Cluster.JsonAsync(["cluster", .. change.Split(' ')]);
                await scenario.Cluster.JsonAsync("cluster", "commit");
                await scenario.UntilMovesAreDoneAsync(RemainingNodes);
            });
        }
    }
}

internal sealed class JoinNode : Procedure
{
    public override async Task RunAsync(Scenario scenario)
    {
        await scenario.Cluster.BeginNodeAsync(Nodes, scenario.Hocon);
        await Eventually.HoldsAsync(
            async () => (await scenario.Cluster.JsonAsync("cluster", "plan")).GetProperty("waiting").GetArrayLength() == 1,
            "the new node waits to join");
        await new ChangeRing($"join n{Nodes}") { RemainingNodes = Nodes + 1 }.RunAsync(scenario);
    }
}
