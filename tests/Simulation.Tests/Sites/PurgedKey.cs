using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A key that is written, deleted and purged while its first write waits between a relay and one of its targets.</summary>
/// <remarks>The purge follows the steps of <see cref="PurgeRun"/> on the real stores, and is retried a few times if it is blocked.</remarks>
internal sealed class PurgedKey(Simulation simulation, string key)
{
    private const int Attempts = 25;
    private const long RetryMicroseconds = 20_000;

    private readonly byte[] _keyBytes = Encoding.UTF8.GetBytes(key);
    private bool _isPurged;

    /// <summary>True once the client and the purge have nothing left to do.</summary>
    public bool IsDone { get; private set; }

    private IReadOnlyList<SimNode> Owners => simulation.OwnersOf(key);

    public void Start(ShippedClient client)
    {
        var stalled = Owners.GroupBy(owner => owner.DataCenter).Where(site => site.Count() > 1 && simulation.Chance.Of(0.7))
            .Select(site => (Relay: site.First(), Target: site.Last())).ToList();
        foreach (var (relay, target) in stalled) simulation.Network.Stall(relay, target, simulation.Chance.Between(50_000, 400_000));

        // The delete must take another path, or it would follow the delayed write and hide it.
        simulation.Network.Drops = (from, to, message) => stalled.Contains((from, to)) && IsDelete(message);
        client.Send(new Put(key, "value"), reply =>
        {
            if (reply is Written written) client.Send(new Delete(key) { Context = written.Context }, OnDeleted);
            else IsDone = true;
        });
    }

    /// <summary>Checks, after all faults have ended, that no disk has the value again.</summary>
    public void Check()
    {
        if (!_isPurged) return;
        if (simulation.Nodes.FirstOrDefault(node => node.Disk.RowOf(key) is { } row && !row.Record.IsGone(expiredBy: null)) is { } holder)
            throw new SimulationFault($"{key} was deleted and purged, but has reappeared on {holder}.");
    }

    private bool IsDelete(object message) => message is ReplicaStore store
        && store.Key.Span.SequenceEqual(_keyBytes) && store.Record.Span.IndexOf("value"u8) < 0;

    private void OnDeleted(ClientReply reply)
    {
        if (reply is Deleted) PurgeAsync();
        else IsDone = true;
    }

    private async void PurgeAsync()
    {
        for (var attempt = 0; attempt < Attempts && !_isPurged; attempt++)
        {
            await DelayAsync();
            if (CommonTombstone() is { } hash) await TryPurgeAsync(hash);
        }

        IsDone = true;
    }

    private async Task TryPurgeAsync(ulong hash)
    {
        var range = simulation.Ring.RangeOf(simulation.Ring.PartitionOf(Simulation.TokenOf(key)));
        var number = simulation.Nodes.Max(node => node.Replica.Purges.Of(range).Number) + 1;
        var synced = 0;
        foreach (var node in simulation.Nodes)
        {
            node.Replica.Purges.TryRaise(range, number, id: number);
            node.Replica.Handle(new StoreBarrier(), null, DotSet.Empty, (reply, _) => synced += reply is ReplicaStored ? 1 : 0);
        }

        await DelayAsync();
        if (synced < simulation.Nodes.Length || CommonTombstone() != hash) return;

        _isPurged = true;
        var rowKey = RowKey.Of(_keyBytes);
        var remove = new RemoveRequest(rowKey, hash) { PurgeNumber = number, ExpiredBy = null, RingEpoch = simulation.Ring.Epoch };
        foreach (var owner in Owners)
        {
            owner.Replica.Handle(remove, null, DotSet.Empty, (reply, _) =>
            {
                if (reply is PurgeApplied { IsChanged: true }) simulation.Checker.Cover("tombstone purged");
            });
        }
    }

    /// <summary>The hash of the tombstone that all owners hold; null if they differ, a node has failed, or there is a stray copy.</summary>
    private ulong? CommonTombstone()
    {
        if (!simulation.Nodes.All(node => node.IsUp && !node.IsPaused)) return null;
        if (simulation.Nodes.Except(Owners).Any(node => node.Disk.RowOf(key) is not null)) return null;
        var hashes = Owners.Select(TombstoneOf).Distinct().ToList();
        return hashes.Count == 1 ? hashes[0] : null;
    }

    private ulong? TombstoneOf(SimNode owner)
    {
        if (owner.Disk.RowOf(key)?.Record is not { } record || !record.IsGone(expiredBy: null)) return null;
        return new MarkRetention(() => owner.Clocks.PhysicalMilliseconds, owner.Time).Retains(record) ? null : record.Hash(_keyBytes);
    }

    private Task DelayAsync()
    {
        var elapsed = new TaskCompletionSource();
        simulation.Events.After(RetryMicroseconds, elapsed.SetResult);
        return elapsed.Task;
    }
}
