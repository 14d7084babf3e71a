using System.Text;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Simulates the storage side of purging deleted strong keys. If all members are reachable and use the same ring, none holds a stray copy,
/// and all replicas hold the same tombstone, the purge number is raised everywhere. Each replica then removes the record unless it has
/// changed.
/// </summary>
internal sealed class StrongPurges(Simulation simulation, StrongBug bug, Action<string> cover)
{
    private Simulation Simulation => simulation;

    public void Purge(string key)
    {
        var (token, owners) = (Simulation.TokenOf(key), Simulation.OwnersOf(key));
        var number = Simulation.Ring.PartitionOf(token);
        if (!Simulation.Nodes.All(node => node.IsUp && !node.IsPaused && node.Ring == Simulation.Ring)) return;
        if (bug != StrongBug.PurgedBesideStrayCopy && Simulation.Nodes.Any(node => !owners.Contains(node) && node.Disk.RowOf(key) is not null)) return;
        if (owners.Any(owner => HasUnreachableStamp(owner, key))) return;
        var hashes = owners.Select(owner => TombstoneOf(owner, key)).OfType<ulong>().ToList();
        var needed = bug == StrongBug.PurgedByMajority ? (owners.Count / 2) + 1 : owners.Count;
        if (hashes.Count < needed || hashes.Distinct().Count() > 1) return;

        var purge = Simulation.Nodes.Max(node => node.Replica.Purges.NumberOf(token)) + 1;
        foreach (var node in Simulation.Nodes) node.Replica.Purges.TryRaise(Simulation.Ring.RangeOf(number), purge, id: purge);
        foreach (var owner in owners)
        {
            var ring = Simulation.Ring.Epoch;
            owner.Later(Simulation.Chance.Between(0, 50_000), () => Remove(owner, key, hashes[0], purge, ring));
        }
    }

    private static bool HasUnreachableStamp(SimNode owner, string key) =>
        owner.Disk.RowOf(key) is { } row && RegisterCodec.Decode(row.Value).HasUnreachableStamp(new NodeClock(owner.Simulation.Events).GetUtcNow().ToUnixTimeMilliseconds());

    private static ulong? TombstoneOf(SimNode owner, string key) => owner.Disk.RowOf(key) is { } row && row.Record.IsGone(expiredBy: null)
        ? RegisterCodec.PurgeHashOf(row.Value, row.Record, Encoding.UTF8.GetBytes(key))
        : null;

    private void Remove(SimNode owner, string key, ulong hash, ulong purge, long ring)
    {
        if (bug is StrongBug.PurgedWithoutRounds or StrongBug.PurgedWithoutStamps or StrongBug.PurgedWithoutRevisions)
        {
            if (TombstoneOf(owner, key) != hash) return;
            var floor = RegisterCodec.Decode(owner.Disk.RowOf(key)!.Value).Floor;
            owner.Replica.Purges.RaiseFloor(Simulation.TokenOf(key), bug switch
            {
                StrongBug.PurgedWithoutRounds => floor with { Round = 0 },
                StrongBug.PurgedWithoutStamps => floor with { Stamp = 0 },
                _ => floor with { Revision = 0 },
            });
            owner.Disk.Lose(key);
            return;
        }

        var remove = new RemoveRequest(RowKey.Of(Encoding.UTF8.GetBytes(key)), hash) { PurgeNumber = purge, ExpiredBy = null, RingEpoch = ring };
        owner.Replica.Handle(remove, null, DotSet.Empty, (reply, _) =>
        {
            if (reply is PurgeApplied { IsChanged: true }) cover("purged");
        });
    }
}
