using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Purges one partition with the shipped <see cref="PurgeRound"/>, over the simulated network and amid faults.</summary>
internal sealed class SimPartitionPurge
{
    private readonly Simulation _simulation;
    private readonly SimNode _leader;
    private readonly Ring _ring;
    private readonly int _partition;
    private readonly PurgeCandidates _candidates;

    private SimPartitionPurge(Simulation simulation, string key)
    {
        _simulation = simulation;
        _leader = simulation.OwnersOf(key)[0];
        _ring = _leader.Ring;
        _partition = _ring.PartitionOf(Simulation.TokenOf(key));
        _candidates = new PurgeCandidates(NewId);
    }

    private TokenRange Tokens => _ring.RangeOf(_partition);

    /// <summary>Starts a purge of a key's partition at its first owner, unless partitions are moving.</summary>
    public static async void Start(Simulation simulation, string key)
    {
        var purge = new SimPartitionPurge(simulation, key);
        if (!purge._leader.IsUp || purge._leader.IsPaused || purge._ring.IsMoving) return;
        var run = await PurgeRun.ToEndAsync(purge.StepAsync, purge.NewId, purge._leader.Time);
        if (run.Removed > 0) simulation.Checker.Cover("tombstone purged");
    }

    private ulong NewId() => (ulong)_simulation.Chance.Between(1, 1_000_000_000);

    private Task<PurgeReport> StepAsync(PurgeRun run)
    {
        if (run.Phase == PurgePhase.Survey)
        {
            var number = _leader.Replica.Purges.Of(Tokens).Number;
            return Task.FromResult(new PurgeReport(PurgeOutcome.Done) { Number = number, RingDigest = _ring.PurgeDigestOf(_partition) });
        }

        // Simulated spares do not fetch the purge numbers when they join, so they take part from the start.
        var range = SimRepair.Shape.RepairRangeOf(SimRepair.Shape.RangeOf(_partition, _ring.Document.Partitions.Length));
        var round = new PurgeRound(
            range, run, _ring.Epoch, _ring.WriteOwnerIdsOf(_partition), [.. _simulation.Nodes.Select(node => node.Id)], _candidates,
            AskAsync, id => _simulation.NodeOf(id).Name);
        return round.TakeStepAsync(ServerOf(_leader), default);
    }

    private Task<ReplicaReply> AskAsync(ReplicaId member, ReplicaRequest request, CancellationToken cancellation)
    {
        var node = _simulation.NodeOf(member);
        return _simulation.Network.CallAsync(_leader, node, request, () => request is PurgeRequest step
            ? ServerOf(node).HandleAsync(step, cancellation)
            : node.Mover.Repair.Server.AskAsync((RepairRequest)request, cancellation));
    }

    private PurgeServer ServerOf(SimNode node)
    {
        var store = new Store(node);
        var time = new NodeClock(_simulation.Events);
        var marks = new MarkRetention(() => time.GetUtcNow().ToUnixTimeMilliseconds(), time);
        return new PurgeServer(node.Replica.Purges, new StoreRows([node.Replica.Engine]), store, store, _ => RoleOf(node), marks);
    }

    private PurgeRole? RoleOf(SimNode node) => node.Ring.Document.Partitions.Length == _ring.Document.Partitions.Length
        ? new PurgeRole(node.Ring.PurgeDigestOf(_partition), node.Ring.WriteOwnerIdsOf(_partition).Contains(node.Id))
        : null;

    private sealed class Store(SimNode node) : IPurgeStore, IRateLimiter
    {
        private readonly SimStorage _replica = node.Replica;

        public Task<ReplicaReply[]> RemoveAsync(IReadOnlyList<RemoveRequest> requests, CancellationToken cancellation) =>
            Task.WhenAll(requests.Select(request => _replica.SendAsync(request, long.MaxValue, cancellation)));

        public Task<ReplicaReply> PruneAsync(PruneRequest request, CancellationToken cancellation) =>
            _replica.SendAsync(request, long.MaxValue, cancellation);

        public Task<ReplicaReply> SettleAsync(CancellationToken cancellation) =>
            _replica.SendAsync(new StoreBarrier(), long.MaxValue, cancellation);

        public ValueTask SpendAsync(long bytes, CancellationToken cancellation) => ValueTask.CompletedTask;
    }
}
