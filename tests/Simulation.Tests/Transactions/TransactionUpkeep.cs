using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Runs every process's real sweepers, and purges deleted keys without their usual delay.</summary>
internal sealed class TransactionUpkeep(TransactionRun run)
{
    private readonly HashSet<SimTransactions> _sweeping = [];

    private Simulation Simulation => run.Simulation;

    public void StartSweepers()
    {
        foreach (var node in Simulation.Members.Where(node => node.IsUp && _sweeping.Add(node.Transactions)))
        {
            var engine = node.Transactions.Engine;
            if (run.Workload.IsBusy) engine.BusyCount = 0;
            var decisions = new DecisionSweeper(engine, ProposeAsync) { IntervalMilliseconds = 500 };
            engine.Environment.Detach(RepeatAsync(node, new RowSweeper(engine.Environment, engine.Steps, engine.Recovery, engine.LargeActivity, node.Replica.TransactionRows).RunAsync));
            engine.Environment.Detach(RepeatAsync(node, () => decisions.RunAsync(isLeader: node == Simulation.Members[0])));
            if (run.Workload.HasCollections)
                engine.Environment.Detach(RepeatAsync(node, new PageSweeper(engine, _ => true) { IntervalMilliseconds = 0 }.RunAsync, isEager: true));
        }
    }

    /// <summary>Reports records with transaction state, as the scan of a purge does. Returns the keys that are still garbage.</summary>
    /// <remarks>What only a minority holds is left to anti-entropy.</remarks>
    /// <param name="linked">The pages and anchors that belong to a collection.</param>
    public List<string> Scan(IReadOnlySet<string> linked)
    {
        var garbage = new List<string>();
        foreach (var node in Simulation.Members)
        {
            foreach (var (key, row) in node.Disk.Rows.Where(row => Simulation.PolicyOf(row.Key) == ConflictPolicy.Strong && Simulation.OwnersOf(row.Key).Contains(node)))
            {
                var (bytes, outline) = (Encoding.UTF8.GetBytes(key), RecordOutline.Of(row.Value));
                if (outline.HasTransactionState) node.Replica.TransactionRows.Note(bytes, hasState: true);
                var isUnused = TransactionKeys.DecisionOf(bytes) is not null || KeyLists.Contains(bytes) || (CollectionKeys.Contains(bytes) && !linked.Contains(key));
                if (outline.HasTransactionState || (outline.Values > 0 && isUnused)) garbage.Add(key);
            }
        }

        return [.. garbage.CountBy(key => key).Where(copies => 2 * copies.Value > Simulation.OwnersOf(copies.Key).Count).Select(copies => copies.Key)];
    }

    public void Purge()
    {
        var keys = Simulation.Chance.Of(0.5) ? run.Keys : [.. run.Keys, .. run.AnyNode().Disk.Rows.Keys];
        var key = Simulation.Chance.OneOf(keys);
        if (Simulation.PolicyOf(key) != ConflictPolicy.Strong) return;
        new StrongPurges(Simulation, StrongBug.None, run.Cover).Purge(key);
        if (run.Bugs.Bug != TransactionBug.PurgeDropsIntent) return;
        var node = run.AnyNode();
        if (node.Disk.RowOf(key) is { } row && RegisterCodec.Decode(row.Value).Register is { IsDeleted: true, Intent: { } intent })
            _ = node.Transactions.RouteAsync(new ResolveIntent(Encoding.UTF8.GetBytes(key), intent.Attempt, isCommitted: false));
    }

    private async Task RepeatAsync(SimNode node, Func<Task> sweep, bool isEager = false)
    {
        while (Simulation.Members.Contains(node))
        {
            await node.Transactions.DelayAsync(Simulation.Chance.Between(10, isEager && !run.IsHealed ? 200 : 1_000));
            await sweep();
        }
    }

    private Task ProposeAsync(RingUpdate change)
    {
        if (change(Simulation.Ring.Document) is not { } next) return Task.CompletedTask;
        Simulation.Moves.Decide(next);
        run.Cover("drained");
        return Task.CompletedTask;
    }
}
