using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Mimics the transfer actor: the real <see cref="PartitionPull"/> streams moving partitions from each source's real
/// <see cref="RepairServer"/>, with retries. Old replicas also hand off their records, whether or not they are needed.
/// </summary>
/// <param name="run">The run.</param>
/// <param name="bug">A planted bug.</param>
internal sealed class StrongMoves(IStrongRun run, StrongBug bug = StrongBug.None) : IRateLimiter
{
    private const long RetryMicroseconds = 20_000;
    private const long AnswerMicroseconds = 60_000;

    private static readonly LeafShape Shape = new(16);

    /// <summary>The progress on the nodes' disks.</summary>
    private readonly Dictionary<(SimNode Node, int Partition, long Epoch), PullProgress> _kept = [];
    private readonly HashSet<(SimNode Node, int Incarnation, int Partition, long Epoch)> _running = [];

    private Simulation Simulation => run.Simulation;

    /// <summary>Streams a partition, unless the node's process is already doing so.</summary>
    public void Pull(SimNode node, int partition, long epoch, IReadOnlyList<SimNode> sources)
    {
        if (!_running.Add((node, node.Incarnation, partition, epoch))) return;
        if (bug == StrongBug.ShorterListNotPulled && node.Ring.OwnerIdsOf(partition).Contains(node.Id))
        {
            node.Disk.Pulled.Add((partition, epoch));
            return;
        }

        var range = RangeOf(node.Ring, partition);
        // Run inside an event, because only there do awaited continuations stay on this thread.
        node.Later(10, () => Run(node, partition, epoch, range, sources));
    }

    /// <summary>Stores records that another node hands off.</summary>
    public async void Store(SimNode node, RecordPush push, long ringEpoch, Action<ReplicaReply> answer) =>
        answer(await ServerOf(node).AskAsync(push, ringEpoch, default));

    /// <summary>Sends a replica the records that it lacks in a partition, as a node does before dropping the partition.</summary>
    /// <returns>True if the replica has all of them.</returns>
    public async Task<bool> GiveAsync(SimNode node, SimNode owner, int partition)
    {
        if (!node.IsUp || node.IsPaused || node == owner || partition >= node.Ring.Document.Partitions.Length) return false;
        var far = new Far((request, _) => AskAsync(node, owner, request));
        var report = await PartitionExchange.RunAsync(ServerOf(node), far, this, RangeOf(node.Ring, partition), ExchangeMode.Give, default);
        if (report.RecordsSent > 0) run.Cover(report.Outcome == ExchangeOutcome.Failed ? "not given" : "given");
        return report.Outcome != ExchangeOutcome.Failed;
    }

    ValueTask IRateLimiter.SpendAsync(long bytes, CancellationToken cancellation) => ValueTask.CompletedTask;

    private async void Run(SimNode node, int partition, long epoch, RepairRange range, IReadOnlyList<SimNode> sources)
    {
        var move = (node, partition, epoch);
        try
        {
            SendToReplica send = (source, query, _) => AskAsync(node, Simulation.NodeOf(source), (RepairRequest)query);
            var loader = node.Replica.CreateLoader(new Writer(node, bug), DotSet.Empty);
            var pull = new PartitionPull(
                _kept.GetValueOrDefault(move) ?? PullProgress.Begin(partition, epoch),
                new RangeCopy(new PagedRowSource(send), send, ServerOf(node), loader, this, node.Time),
                run.SettlerOf(node),
                range,
                progress => _kept[move] = progress);
            await pull.RunAsync([.. sources.Select(source => source.Id)], default);
            node.Disk.Pulled.Add((partition, epoch));
            Simulation.Checker.Cover("partition pulled");
        }
        catch (Exception e) when (e is RefusalException or RegisterNotSettledException)
        {
            _running.Remove((node, node.Incarnation, partition, epoch));
            node.Later(RetryMicroseconds, () => Simulation.Moves.Pull(node));
        }
        catch (SimulationFault fault)
        {
            // An exception that is thrown inside an event ends the run.
            Simulation.Events.After(0, () => throw new SimulationFault(fault.Message, fault));
        }
    }

    private static RepairRange RangeOf(Ring ring, int partition)
    {
        var leaves = Shape.RangeOf(partition, ring.Document.Partitions.Length);
        return new RepairRange((uint)leaves.From, (uint)leaves.Until, (uint)Shape.LeafBits);
    }

    private RepairServer ServerOf(SimNode node) => new(tree: null, new StoreRows([node.Replica.Engine]), new Writer(node, bug), this)
    {
        Purges = node.Replica.Purges,
        Settler = run.SettlerOf(node),
    };

    private Task<ReplicaReply> AskAsync(SimNode node, SimNode other, RepairRequest request)
    {
        var answer = new TaskCompletionSource<ReplicaReply>();
        var epoch = node.Ring.Epoch;
        node.Later(AnswerMicroseconds, () => answer.TrySetResult(new ReplicaRefusal(RefusalReason.Expired, "nobody answered")));
        Simulation.Network.Send(node, other, request, async () =>
        {
            var owners = other.Ring.WriteOwnerIdsOf(other.Ring.PartitionOf(TokenRange.Of(request.Range).First));
            var isTooEarly = request is TransferQuery query && query.RingEpoch > other.Replica.TakenEpoch && bug != StrongBug.PulledBeforeFence;
            var reply = isTooEarly || !owners.Contains(other.Id)
                ? new ReplicaRefusal(RefusalReason.StaleRing, "it does not own the partition, or its store does not use the ring with the move yet")
                : await ServerOf(other).AskAsync(request, epoch, default);
            Simulation.Network.Send(other, node, reply, () => answer.TrySetResult(reply));
        });
        return answer.Task;
    }

    private sealed class Far(Func<RepairRequest, CancellationToken, Task<ReplicaReply>> ask) : IRepairSide
    {
        public Task<ReplicaReply> AskAsync(RepairRequest request, CancellationToken cancellation) => ask(request, cancellation);
    }

    private sealed class Writer(SimNode node, StrongBug bug) : IRecordWriter
    {
        public Task<ReplicaReply> StoreAsync(ReplicaStore store, long ringEpoch, CancellationToken cancellation)
        {
            if (bug == StrongBug.RepairIgnoresPromises) Overwrite(store);
            var answer = new TaskCompletionSource<ReplicaReply>();
            node.Replica.Handle(store, null, DotSet.Empty, (reply, _) => answer.TrySetResult(reply), ringEpoch);
            return answer.Task;
        }

        private void Overwrite(ReplicaStore store)
        {
            var rowKey = RowKey.Of(store.Key.Span);
            if (node.Disk.RowOf(rowKey) is not { } row || !RegisterCodec.IsRegister(row.Value) || !RegisterCodec.IsRegister(store.Record)) return;
            var (held, sent) = (RegisterCodec.Decode(row.Value), RegisterCodec.Decode(store.Record));
            if (sent.Accepted > held.Accepted) node.Disk.Write(rowKey, new Row(RegisterCodec.Encode(sent with { Promised = held.Promised }), row.Known));
        }
    }
}
