using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Disks that lose their rows, one at a time, and with them what the node has promised and accepted. The node votes on nothing until a ring is
/// decided in which its partitions count as changed, so that nothing older goes on, and the other owners have settled without it what they hold.
/// </summary>
internal sealed class StrongDisks(StrongRun run)
{
    private const long LookMicroseconds = 20_000;

    /// <summary>The latest backup of each disk.</summary>
    private readonly Dictionary<(SimNode Node, string Key), Row> _backups = [];

    /// <summary>The owners whose records of a key are settled since the loss.</summary>
    private readonly HashSet<(SimNode Owner, string Key)> _settled = [];

    private SimNode? _lost;

    /// <summary>The node that runs on a backup which no peer has rejected yet.</summary>
    private (SimNode Node, ReplicaGate Gate)? _restored;

    /// <summary>The ring that was decided because of the loss.</summary>
    private long _epoch;

    /// <summary>The process that has begun to rebuild.</summary>
    private int _incarnation;

    public bool IsBackupInUse => _restored is not null;

    public bool AreWhole => _lost is null && _restored is null;

    private Simulation Simulation => run.Simulation;

    /// <summary>Why a node refuses a request because of its disk; null if it does not.</summary>
    public ReplicaRefusal? RefusalOf(SimNode node, ReplicaRequest request) =>
        _lost == node ? new ReplicaRefusal(RefusalReason.Rebuilding, "its rows were lost")
        : _restored is { } restored && restored.Node == node && run.Bug != StrongBug.UnverifiedDiskVotes ? restored.Gate.WhyNot(request)
        : null;

    /// <summary>
    /// A node restarts from its backup. Half of its peers confirm the disk, and the time limit passes. Later, a peer that remembers more
    /// rejects the disk, and the node is rebuilt.
    /// </summary>
    public void Restore(SimNode node)
    {
        if (!AreWhole || !node.IsUp) return;
        Replace(node, fromBackup: true);
        node.Start();
        var peers = Simulation.Members.Where(peer => peer != node).Select(peer => peer.Id).ToList();
        var identity = new IdentityCheck(node.Time, isNeeded: true, patience: TimeSpan.Zero);
        identity.Use(peers);
        foreach (var peer in peers.Take(peers.Count / 2)) identity.Confirmed(peer);
        _restored = (node, new ReplicaGate(identity, []) { Ring = () => node.Ring });
        run.Sight("disk restored");
        Simulation.Events.After(Simulation.Chance.Between(10_000, 300_000), () =>
        {
            _restored = null;
            if (!node.IsUp) node.Start();
            Lose(node);
        });
    }

    /// <summary>A node ends, and finds an empty disk when it starts again.</summary>
    public void Lose(SimNode node)
    {
        if (!AreWhole || !node.IsUp) return;
        Replace(node, fromBackup: run.Bug == StrongBug.RestoredCopyKeepsRows);
        run.Sight("disk lost");
        Simulation.Events.After(Simulation.Chance.Between(1_000, 50_000), () =>
        {
            if (!node.IsUp) node.Start();
        });
        if (run.Bug == StrongBug.EmptyDiskVotes) return;
        (_lost, _incarnation) = (node, -1);
        _settled.Clear();
        var ring = Simulation.Ring.Document;
        Simulation.Moves.Decide(StrongOwners.Renewed(ring, Enumerable.Range(0, ring.Partitions.Length).ToDictionary(partition => partition, _ => ring.Epoch))!);
        _epoch = Simulation.Ring.Epoch;
        Look();
    }

    /// <summary>Copies a node's disk.</summary>
    public void BackUp(SimNode node)
    {
        foreach (var key in run.Keys)
        {
            if (node.Disk.RowOf(key) is { } row) _backups[(node, key)] = row;
        }
    }

    private void Replace(SimNode node, bool fromBackup)
    {
        node.Crash();
        foreach (var key in run.Keys)
            node.Disk.Write(RowKey.Of(Encoding.UTF8.GetBytes(key)), fromBackup ? _backups.GetValueOrDefault((node, key)) : null);
    }

    /// <summary>Begins to rebuild, and begins again where that has failed or its process has ended.</summary>
    private void Look() => Simulation.Events.After(LookMicroseconds, () =>
    {
        if (_lost is not { } node) return;
        if (node.IsUp && node.Replica.TakenEpoch >= _epoch && _incarnation != node.Incarnation) Rebuild(node);
        Look();
    });

    private async void Rebuild(SimNode node)
    {
        var epoch = _epoch;
        _incarnation = node.Incarnation;
        var isDone = await TrySettleAsync(node, epoch);
        // Not for a later loss.
        if (_epoch != epoch || _lost != node) return;
        if (isDone) _lost = null;
        else _incarnation = -1;
    }

    /// <summary>Has all settled that other owners hold, as soon as nothing can be agreed on there by an older ring.</summary>
    private async Task<bool> TrySettleAsync(SimNode node, long epoch)
    {
        foreach (var key in run.Keys.Where(key => Simulation.OwnersOf(key).Contains(node)))
        {
            foreach (var owner in Simulation.OwnersOf(key).Where(owner => owner != node && !_settled.Contains((owner, key))))
            {
                if (!owner.IsUp || owner.IsPaused || owner.Replica.TakenEpoch < epoch) return false;
                if (run.Bug == StrongBug.RebuiltFromOneOwner)
                {
                    node.Disk.Write(RowKey.Of(Encoding.UTF8.GetBytes(key)), owner.Disk.RowOf(key));
                    break;
                }

                try
                {
                    if (owner.Disk.RowOf(key) is not null) await run.SettlerOf(node).SettleAsync([Encoding.UTF8.GetBytes(key)], default);
                    _settled.Add((owner, key));
                }
                catch (RegisterNotSettledException)
                {
                    return false;
                }
            }
        }

        return true;
    }
}
