using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Simulates the loss of one disk at a time, including the node's promises and accepted registers. The node does not vote until a new ring
/// marks its partitions as changed, which voids older proposals, and the other replicas have settled their keys without it.
/// </summary>
internal sealed class StrongDisks(StrongRun run)
{
    private const long LookMicroseconds = 20_000;

    /// <summary>The latest backup of each disk.</summary>
    private readonly Dictionary<(SimNode Node, string Key), Row> _backups = [];

    /// <summary>The replicas whose records of a key have been settled since the loss.</summary>
    private readonly HashSet<(SimNode Owner, string Key)> _settled = [];

    private SimNode? _lost;

    /// <summary>The node that runs on a backup which no peer has rejected yet.</summary>
    private (SimNode Node, ReplicaGate Gate)? _restored;

    /// <summary>The ring that was decided because of the loss.</summary>
    private long _epoch;

    /// <summary>The process that started the rebuild.</summary>
    private int _incarnation;

    public bool IsBackupInUse => _restored is not null;

    public bool AreWhole => _lost is null && _restored is null;

    private Simulation Simulation => run.Simulation;

    /// <summary>The rejection that a node's disk state causes for a request; null if there is none.</summary>
    public ReplicaRefusal? RefusalOf(SimNode node, ReplicaRequest request) =>
        _lost == node && request is not (StoreChosenRegister or PartitionPrepare)
            ? new ReplicaRefusal(RefusalReason.Rebuilding, "its rows were lost")
        : run.Bug == StrongBug.UnverifiedDiskQueried && request is RegisterQuery ? null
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
        run.Cover("disk restored");
        Simulation.Events.After(Simulation.Chance.Between(10_000, 300_000), () =>
        {
            _restored = null;
            if (!node.IsUp) node.Start();
            Lose(node);
        });
    }

    /// <summary>Crashes a node, which finds an empty disk when it restarts.</summary>
    public void Lose(SimNode node)
    {
        if (!AreWhole || !node.IsUp) return;
        Replace(node, fromBackup: run.Bug == StrongBug.RestoredCopyKeepsRows);
        run.Cover("disk lost");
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

    /// <summary>Starts the rebuild, or restarts it after a failure or a crash.</summary>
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
        // This callback must not apply to a later loss.
        if (_epoch != epoch || _lost != node) return;
        if (isDone) _lost = null;
        else _incarnation = -1;
    }

    /// <summary>Settles all keys that the other replicas hold, once no proposal from an older ring can succeed on them.</summary>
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
