using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Simulation.Tests;

/// <summary>The purges of one process: the shipped <see cref="NodePurge"/> and <see cref="PurgeServer"/>, over the simulated network.</summary>
internal sealed class SimPurger : IPurgeStore, IRateLimiter
{
    private readonly SimNode _node;
    private readonly SimStorage _replica;
    private readonly PurgeServer _server;
    private PurgeScheduler? _scheduler;
    private bool _isPurging;

    public SimPurger(SimNode node)
    {
        _node = node;
        _replica = node.Replica;
        var time = new NodeClock(Simulation.Events);
        long? Now() => time.GetUtcNow().ToUnixTimeMilliseconds();
        _server = new PurgeServer(
            _replica.Purges, new StoreRows([_replica.Engine]), this, this, range => PurgeRole.Of(node.Ring, range, node.Id),
            new MarkRetention(Now, time))
        {
            AppliedTerm = () => _replica.TakenEpoch >= node.Ring.Epoch ? node.Ring.MarkTerm : 0,
            ExpiredBy = () => RemovesExpired ? node.Clocks.DropsBefore : null,
        };
        var survey = new HoldingsSurvey(_replica.Purges, AskAsync, Now, time);
        Purge = new NodePurge(node.Host, _replica.Purges, _server, AskAsync, survey, SimRepair.Shape, time, NewId);
    }

    /// <summary>Start only one purge at a time, because a waiting one would continue on another thread.</summary>
    public NodePurge Purge { get; }

    /// <summary>Set by a scenario: true to purge expired values as well as tombstones.</summary>
    public bool RemovesExpired { get; set; }

    private Simulation Simulation => _node.Simulation;

    /// <summary>Starts a purge of a key's partition at its first owner, unless that partition is moving or the owner is busy.</summary>
    public static async void Start(Simulation simulation, string key)
    {
        var leader = simulation.OwnersOf(key)[0];
        var partition = leader.Ring.PartitionOf(Simulation.TokenOf(key));
        if (!leader.IsUp || leader.IsPaused || leader.Ring.PartitionAt(partition).Phase != MovePhase.None) return;
        var purger = leader.Purger;
        if (purger._isPurging) return;
        purger._isPurging = true;
        var result = await purger.Purge.RunAsync(partition, PurgeScope.All, default);
        purger._isPurging = false;
        if (result.Removed > 0) simulation.Checker.Cover("tombstone purged");
    }

    /// <summary>The process's scheduler, which the first call creates.</summary>
    public PurgeScheduler Scheduler(long intervalMilliseconds) =>
        _scheduler ??= new PurgeScheduler(_node.Host, _replica.Purges, Purge, intervalMilliseconds, _node.Time);

    /// <summary>Counts the node's tombstones and other records in a range.</summary>
    public SpaceEstimate Estimate(TokenRange range)
    {
        var records = _node.Disk.Rows.Where(row => range.Contains(Simulation.TokenOf(row.Key))).Select(row => row.Value.Record).ToList();
        var tombstones = records.Count(record => record.IsGone(expiredBy: null));
        return new SpaceEstimate { TombstoneRows = tombstones, LiveRows = records.Count - tombstones };
    }

    public Task<ReplicaReply[]> RemoveAsync(IReadOnlyList<RemoveRequest> requests, CancellationToken cancellation) =>
        Task.WhenAll(requests.Select(request => _replica.SendAsync(request, long.MaxValue, cancellation)));

    public Task<ReplicaReply> PruneAsync(PruneRequest request, CancellationToken cancellation) =>
        _replica.SendAsync(request, long.MaxValue, cancellation);

    public Task<ReplicaReply> SettleAsync(CancellationToken cancellation) => _replica.SendAsync(new StoreBarrier(), long.MaxValue, cancellation);

    public ValueTask SpendAsync(long bytes, CancellationToken cancellation) => ValueTask.CompletedTask;

    private ulong NewId() => (ulong)Simulation.Chance.Between(1, 1_000_000_000);

    private Task<ReplicaReply> AskAsync(ReplicaId member, ReplicaRequest request, CancellationToken cancellation)
    {
        if (!_node.IsReachable(member)) return Task.FromResult<ReplicaReply>(new ReplicaRefusal(RefusalReason.Unreachable, "no lane"));
        var other = Simulation.NodeOf(member);
        return Simulation.Network.CallAsync(_node, other, request, () => request switch
        {
            PurgeRequest step => other.Purger._server.HandleAsync(step, cancellation),
            HoldingsQuery query => other.Purger._server.ReportAsync(query, cancellation),
            _ => other.Mover.Repair.Server.AskAsync((RepairRequest)request, cancellation),
        });
    }
}
