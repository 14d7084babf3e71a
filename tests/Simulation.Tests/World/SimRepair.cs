using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Connects the real <see cref="RepairServer"/> and <see cref="PartitionExchange"/> to one process's store and to the network. Without
/// <see cref="Simulation.HasMerkleTrees"/>, a handoff offers every record, and a pull streams from every source.
/// </summary>
internal sealed class SimRepair : IPartitionExchange, IReplicaRows, IRecordWriter, IRateLimiter
{
    private readonly SimNode _node;
    private readonly TransferLog _transfers;
    private readonly SimMerkleTree? _tree;

    public SimRepair(SimNode node, TransferLog transfers)
    {
        _node = node;
        _transfers = transfers;
        _tree = Simulation.HasMerkleTrees ? new SimMerkleTree(node.Disk) : null;
        Settler = Simulation.Moves.SettlerOf(node);
        Server = new RepairServer(_tree?.Tree, this, this, this) { Purges = node.Replica.Purges, Settler = Settler };
    }

    public static LeafShape Shape { get; } = new(12);

    public IRegisterSettler Settler { get; }

    public RepairServer Server { get; }

    private Simulation Simulation => _node.Simulation;

    /// <summary>Sends a replica the records that it lacks in a partition. Returns true if it has all of them.</summary>
    public static async Task<bool> GiveAsync(SimNode node, SimNode owner, int partition)
    {
        if (!node.IsUp || node.IsPaused || node == owner || partition >= node.Ring.Document.Partitions.Length) return false;
        return (await node.Mover.Repair.CompareAsync(partition, owner.Id, ExchangeMode.Give, default)).Outcome != ExchangeOutcome.Failed;
    }

    public Task<ExchangeReport> CompareAsync(int partition, ReplicaId peer, ExchangeMode mode, CancellationToken cancellation) =>
        CompareAsync(partition, _node.Ring.Document.Partitions.Length, peer, mode, cancellation);

    public async Task<ExchangeReport> CompareAsync(int partition, int partitions, ReplicaId peer, ExchangeMode mode, CancellationToken cancellation)
    {
        if (mode != ExchangeMode.Give) return new ExchangeReport { Outcome = ExchangeOutcome.Failed, Refusal = RefusalReason.TreeNotReady };
        var range = Shape.RepairRangeOf(Shape.RangeOf(partition, partitions));
        var remote = new NodeExchange.PeerSide(peer, SendAsync, number => Server.Purges.Adopt(TokenRange.Of(range), number));
        var report = await PartitionExchange.RunAsync(Server, remote, this, range, mode, cancellation);
        if (report.RecordsSent > 0 && report.Outcome != ExchangeOutcome.Failed) Simulation.Checker.Cover("given");
        return report;
    }

    public Task<ReplicaReply> SendAsync(ReplicaId peer, ReplicaRequest request, CancellationToken cancellation)
    {
        var (other, query, epoch) = (Simulation.NodeOf(peer), (RepairRequest)request, _node.Ring.Epoch);
        other.Mover.Repair.UpdateTree();
        return Simulation.Network.CallAsync(_node, other, request, async () =>
            other.Mover.Repair.RefusalOf(query.Range, (query as TransferQuery)?.RingEpoch)
            ?? await other.Mover.Repair.Server.AskAsync(query, epoch, CancellationToken.None));
    }

    /// <summary>Why this node cannot serve the records of a partition; null if it can.</summary>
    public ReplicaRefusal? RefusalOf(RepairRange range, long? fenceEpoch) =>
        RefusalOf(new RowStreamRequest(range) { FenceEpoch = fenceEpoch });

    public ReplicaRefusal? RefusalOf(RowStreamRequest request)
    {
        var appliedEpoch = Simulation.Bug == PlantedBug.MovePulledBeforeFence ? long.MaxValue : _node.Replica.TakenEpoch;
        if (OwnerCheck.RefusalOf(_node.Id, _node.Ring, appliedEpoch, request.Partition, request.FenceEpoch) is { } refusal) return refusal;
        return Simulation.Bug == PlantedBug.ImporterServesUnfinishedPull
            ? null
            : LocalCopy.RefusalOf(_node.Id, _node.Ring, request, _transfers);
    }

    public IEnumerable<StorageRow> Scan(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until)
    {
        foreach (var row in _node.Replica.Engine.Scan(from, until))
        {
            Simulation.Moves.Remember(row, _node.Disk.KnownTo(row.Value));
            yield return row;
        }
    }

    public ReadOnlyMemory<byte>? Get(ReadOnlyMemory<byte> rowKey) => _node.Replica.Engine.Get(rowKey.Span);

    public Task<ReplicaReply> StoreAsync(ReplicaStore store, long ringEpoch, CancellationToken cancellation)
    {
        var rowKey = RowKey.Of(store.Key.Span);
        if (Simulation.Bug == PlantedBug.RepairIgnoresPromises) Overwrite(rowKey, store.Record);
        var response = new TaskCompletionSource<ReplicaReply>();
        _node.Replica.Handle(store, null, Simulation.Moves.HistoryOf(new StorageRow(rowKey, store.Record)), (reply, _) => response.TrySetResult(reply), ringEpoch);
        return response.Task;
    }

    ValueTask IRateLimiter.SpendAsync(long bytes, CancellationToken cancellation) => ValueTask.CompletedTask;

    /// <summary>Brings the Merkle tree, if there is one, up to date with the disk.</summary>
    public void UpdateTree() => _tree?.Update();

    private void Overwrite(byte[] rowKey, ReadOnlyMemory<byte> record)
    {
        if (_node.Disk.RowOf(rowKey) is not { } row || !RegisterCodec.IsRegister(row.Value) || !RegisterCodec.IsRegister(record)) return;
        var (held, sent) = (RegisterCodec.Decode(row.Value), RegisterCodec.Decode(record));
        if (sent.Accepted > held.Accepted) _node.Disk.Write(rowKey, new Row(RegisterCodec.Encode(sent with { Promised = held.Promised }), row.Known));
    }
}
