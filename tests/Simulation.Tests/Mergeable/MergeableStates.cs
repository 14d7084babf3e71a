using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Checks what clients cannot see: the cases that a run has reached, convergence, and the size of states.</summary>
internal static class MergeableStates
{
    /// <summary>Traces a row that has become durable, and counts the cases that it shows.</summary>
    public static void Observe(SimNode node, byte[] rowKey, Row? row)
    {
        var simulation = node.Simulation;
        if (row is null || !RowKey.IsRecord(rowKey)) return;
        if (simulation.Trace.IsOn)
            simulation.Trace.Add($"{node} holds {JsonOf(row.Record)} as {row.Record}");
        if (RecordOutline.Of(row.Value) is { Siblings: 1 } or { IsRegister: true } || StateOf(row.Record) is not { } state) return;
        simulation.Checker.Cover("siblings merged");
        if (row.Record.Siblings.Any(sibling => sibling.IsTombstone)) simulation.Checker.Cover("concurrent delete");
        if (state.Writes.Entries.CountBy(write => write.Key).Any(same => same.Value > 1)) simulation.Checker.Cover("duplicate attempts");
        if (state.Expired.Length > 0) simulation.Checker.Cover("siblings with an expired generation");
        if (state.PendingRemovals.Length > 0) simulation.Checker.Cover("removal before its addition");
        if (state.Lineage.Entries.Any(entry => row.Record.Vector.CounterOf(entry.Actor) == 0))
            simulation.Checker.Cover("siblings with a pruned actor");
    }

    public static void CheckConverged(Simulation simulation, MergeableKey key)
    {
        var records = simulation.OwnersOf(key.Name).Select(owner => owner.Disk.RowOf(key.Name)?.Record).ToList();
        if (records.Select(JsonOf).Distinct().Count() > 1)
            throw new SimulationFault($"The owners of {key} differ: {string.Join(" / ", records)}.");
    }

    /// <summary>Checks a key that has had a few updates, a minute apart, in a healthy cluster.</summary>
    public static void CheckBounded(Simulation simulation, MergeableKey key)
    {
        var record = simulation.OwnersOf(key.Name)[0].Disk.RowOf(key.Name)!.Record;
        if (StateOf(record) is not { } state) return;
        var recentSince = simulation.Events.Now - (3 * RecentWrites.HorizonSeconds * 1_000_000);
        var recent = key.Changes.Count(change => change.BeganAt > recentSince);
        if (state.Writes.Entries.Length > RecentWrites.AlwaysKept + recent)
            throw new SimulationFault($"{key} still remembers {state.Writes.Entries.Length} writes.");
        if (state.PendingRemovals.Length > recent)
            throw new SimulationFault($"{key} still has {state.PendingRemovals.Length} pending removals.");
        if (state.Shares.Length > record.Vector.Entries.Length)
            throw new SimulationFault($"{key} has {state.Shares.Length} shares for {record.Vector.Entries.Length} actors.");
        if (key.Changes.Count(change => change.IsAcknowledged) > state.Writes.Entries.Length) simulation.Checker.Cover("write IDs expired");
    }

    private static string JsonOf(Record? record) =>
        record is null || record.IsGone(expiredBy: null) ? "nothing" : Encoding.UTF8.GetString(record.Versions[0].Value.Span);

    private static MergeableState? StateOf(Record record) =>
        MergeableVersions.Merge(record).Select(version => version.State).OfType<MergeableState>().FirstOrDefault();
}
