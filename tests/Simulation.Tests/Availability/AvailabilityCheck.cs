namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Ends a <see cref="TransactionRun"/>: stops as many nodes as possible while the run's keys keep their majorities. Pipelines on those keys
/// must then succeed, and become part of the history.
/// </summary>
internal sealed class AvailabilityCheck(TransactionRun run)
{
    private const int Pipelines = 2;

    private Simulation Simulation => run.Simulation;

    public async Task RunAsync()
    {
        var members = Simulation.Members.ToList();
        // A proposer may still be backing off from the faults.
        foreach (var node in members)
        {
            while (!node.Coordinator.IsIdle) await run.DelayAsync(5);
        }

        Simulation.Chance.Shuffle(members);
        foreach (var node in members.Where(IsExpendable)) node.Crash();
        Simulation.ReportsOutages = true;
        Simulation.DetectFailures();

        if (members.Count(node => !node.IsUp) > 1) run.Cover("available with several nodes down");
        run.Pipelines.MustSucceed = true;
        for (var pipeline = 0; pipeline < Pipelines; pipeline++) await run.Pipelines.SendAsync();
    }

    private bool IsExpendable(SimNode node) => run.Keys.Select(Simulation.OwnersOf)
        .All(owners => 2 * owners.Count(owner => owner.IsUp && owner != node) > owners.Count);
}
