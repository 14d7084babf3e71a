using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Runs the real <see cref="StrayCopies"/> on a simulated disk, to collapse excess hints into ranges and replay them. Without
/// <see cref="Simulation.HasMerkleTrees"/>, all rows are pushed in place of an exchange, and the receiver merges them.
/// </summary>
internal sealed class SimCopies : IPartitionExchange
{
    private const int RowsAtOnce = 2;

    private readonly SimNode _node;
    private readonly SendToReplica _push;
    private readonly StoredCopies _side;

    public SimCopies(SimNode node, SimHandoff handoff, RemoteReplay remote)
    {
        _node = node;
        _push = RemoteReplay.SenderForExchanges(node.Replica.Hints, node.Id, () => node.Ring, node.IsReachable, handoff.AskEachAsync);
        _side = new StoredCopies([node.Replica.Engine], node.Id, (_, request, _) => handoff.AskOwnAsync(request), _ => handoff.AskOwnAsync(new StoreBarrier()));
        var exchange = new DelegatingExchange(this, node.Host, node.Replica.Hints, handoff.AskAsync, node.Time);
        Copies = new StrayCopies(node.Replica.Hints, node.Id, _side, exchange, node.Time) { NewestRing = () => node.Ring, Remote = remote };
    }

    public StrayCopies Copies { get; }

    private Simulation Simulation => _node.Simulation;

    private HintIndex Hints => _node.Replica.Hints;

    /// <summary>A partition that this member no longer owns but still holds unhinted rows of, or null.</summary>
    public int? LeftOver => _node.Ring.Epoch == 1 || _node.Ring.MemberOf(_node.Id) is null ? null : _node.Disk.Rows.Keys
        .Select(Simulation.TokenOf).Where(token => !Hints.IsHinted(token)).Select(token => (int?)_node.Ring.PartitionOf(token))
        .FirstOrDefault(partition => !_node.Ring.WriteOwnerIdsOf(partition!.Value).Contains(_node.Id));

    /// <summary>Replaces a collapse, for <see cref="PlantedBug.HintsDroppedWhenFull"/>: the hints go, but no range hint is stored.</summary>
    public async Task<HintResult> DropLargestAsync(CollapseStep step)
    {
        if (Hints.Largest(step.Ring.Document.Partitions.Length) is not var (target, partition)) return new HintResult(step);
        var tokens = step.Ring.RangeOf(partition);
        var range = new HintedRange(tokens.First, tokens.Last, 0);
        Hints.Collapse(target, range);
        Hints.EndSettling(target, range, isSettled: true);
        await _side.DropHintsAsync(target, range);
        return new HintResult(step) { HasCollapsed = true };
    }

    public Task<bool> TryStoreRangeAsync(ReplicaId target, HintedRange range) =>
        _node.StoresLostHints ? Copies.TryStoreRangeAsync(target, range) : Task.FromResult(true);

    Task<ExchangeReport> IPartitionExchange.CompareAsync(int partition, ReplicaId peer, ExchangeMode mode, CancellationToken cancellation) =>
        CompareAsync(partition, _node.Ring.Document.Partitions.Length, peer, mode, cancellation);

    /// <inheritdoc/>
    public async Task<ExchangeReport> CompareAsync(int partition, int partitions, ReplicaId peer, ExchangeMode mode, CancellationToken cancellation)
    {
        if (_node.Ring.Document.Partitions.Length != partitions) return new ExchangeReport { Outcome = ExchangeOutcome.Failed, Refusal = RefusalReason.StaleRing };
        // A range holds more records than a page of hints, so it is more likely to contain one that cannot be read.
        if (Simulation.Chance.Of(3 * Simulation.Faults.RefusalChance))
            return new ExchangeReport { Outcome = ExchangeOutcome.Failed, Refusal = RefusalReason.Unreadable, Detail = "by chance" };
        if (Simulation.HasMerkleTrees) return await ExchangeAsync(partition, partitions, peer, mode, cancellation);
        var shape = new LeafShape(16);
        var leaves = shape.RangeOf(partition, _node.Ring.Document.Partitions.Length);
        var range = new RepairRange((uint)leaves.From, (uint)leaves.Until, (uint)shape.LeafBits);
        var tokens = _node.Ring.RangeOf(partition);
        foreach (var rows in _node.Disk.Rows.Where(row => tokens.Contains(Simulation.TokenOf(row.Key))).ToList().Chunk(RowsAtOnce))
        {
            var push = new RecordPush(range, [.. rows.Select(row => new ReplicaRow(RowKey.Of(Encoding.UTF8.GetBytes(row.Key)), row.Value.Value))]) { PurgeNumber = _node.Replica.Purges.Of(tokens).Number };
            var reply = await _push(peer, push, cancellation);
            if (reply is ReplicaRefusal { Reason: RefusalReason.StalePurge } stale) _node.Replica.Purges.Adopt(tokens, stale.PurgeNumber);
            if (reply is ReplicaRefusal refusal) return new ExchangeReport { Outcome = ExchangeOutcome.Failed, Refusal = refusal.Reason, Detail = refusal.Detail };
        }

        return new ExchangeReport { Outcome = ExchangeOutcome.Mended };
    }

    private Task<ExchangeReport> ExchangeAsync(
        int partition, int partitions, ReplicaId peer, ExchangeMode mode, CancellationToken cancellation)
    {
        var repair = _node.Mover.Repair;
        var range = SimRepair.Shape.RepairRangeOf(partition, partitions);
        var remote = new NodeExchange.PeerSide(peer, SendAsync, number => _node.Replica.Purges.Adopt(TokenRange.Of(range), number));
        repair.UpdateTree();
        return PartitionExchange.RunAsync(repair.Server, remote, repair, range, mode, cancellation);

        Task<ReplicaReply> SendAsync(ReplicaId to, ReplicaRequest request, CancellationToken token) =>
            request is RecordPush ? _push(to, request, token) : repair.SendAsync(to, request, token);
    }
}
