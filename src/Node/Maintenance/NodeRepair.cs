using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// This node's anti-entropy and purge components, which serve other nodes' requests and run this node's own. Created once per actor system,
/// and shared by the repair, transfer and handoff actors.
/// </summary>
internal sealed class NodeRepair : IRecordWriter, IPurgeStore
{
    private readonly NodeContext _node;
    private readonly ReplicaClient _replicaClient;

    /// <summary>Wires up the components.</summary>
    /// <param name="node">This node.</param>
    /// <param name="disk">Its stores and Merkle trees.</param>
    /// <param name="log">Records the results of exchanges.</param>
    /// <param name="scheduler">Schedules the reads of exchanges.</param>
    /// <param name="replicaClient">Sends requests to this node's stores and to other nodes.</param>
    /// <param name="peers">The other members.</param>
    /// <param name="settler">Settles strong keys.</param>
    /// <param name="copiesFound">Called when a purge is blocked by stray copies on this node.</param>
    public NodeRepair(
        NodeContext node, NodeDisk disk, RepairLog log, BackgroundScheduler scheduler, ReplicaClient replicaClient,
        PeerTable peers, IRegisterSettler settler, Action<TokenRange> copiesFound)
    {
        (_node, _replicaClient) = (node, replicaClient);
        var settings = node.Settings.Repair;
        Reads = RateOf(settings.ReadBytesPerSecond, settings.ScalesReadRate);
        HintRate = new ByteRateLimiter(node.Settings.Hints.BytesPerSecond, node.Time);
        var rows = new StoreRows(disk.Stores);
        var merges = disk.Stores
            .Select((_, store) => new RecordMerge(node.Self, disk.Directory.Epochs.OfStore(store, node.PartitionAround), node.Clock))
            .ToArray();
        var marks = new MarkRetention(() => node.Clocks.VerifiedMilliseconds, node.Time);
        var purger = new PurgeServer(disk.Directory.Purges, rows, this, Reads, RoleOf, marks)
        {
            ExpiredBy = () => node.Clocks.DropsBefore,
            CopiesFound = copiesFound,
            AppliedTerm = () => node.Ring is { } ring && disk.AppliedRing.Epoch >= ring.Epoch ? ring.MarkTerm : 0,
            KeepsTransactionState = key =>
            {
                disk.TransactionRows.Note(key, hasState: true);
                return node.Ring?.Conflicts.HasBecomeOrdinary(key.Span) != true;
            },
            BeforeRemoving = (token, record) => merges[StoreIndex.Of(token, merges.Length)].BeforeRemoving(token, record),
        };
        var tree = disk.Leaves.IsEmpty ? null : new MerkleTree(disk.Leaves);
        Server = ServerFor(isReplayingHints: false);
        Loader = new BulkLoader(this, disk.Directory.Purges, disk.Stores.Length)
        {
            Targets = [.. disk.Stores.Select((_, store) => IngestionTargetOf(disk, store))],
        };
        var send = RemoteReplay.SenderForExchanges(disk.Hints, node.Self, () => node.Ring, peers.IsReachable, replicaClient.AskEachAsync);
        Exchange = new NodeExchange(node, disk, log, Server, send, RateOf(settings.BytesPerSecond, settings.ScalesNetworkRate));
        HintExchange = new NodeExchange(node, disk, log, ServerFor(isReplayingHints: true), send, HintRate);
        var sender = new PurgeSender(peers, Server, replicaClient.AskAsync, node.Time);
        var survey = new HoldingsSurvey(disk.Directory.Purges, sender.AskAsync, () => node.Clocks.VerifiedMilliseconds, node.Time);
        var shape = new LeafShape(settings.LeafBits);
        Purge = new NodePurge(peers, disk.Directory.Purges, purger, sender.AskAsync, survey, shape, node.Time, NewPurgeId)
        {
            Meters = node.Meters,
        };

        IRateLimiter RateOf(long bytesPerSecond, bool isScaled) =>
            new ScaledRateLimiter(new ByteRateLimiter(bytesPerSecond, node.Time), () => isScaled ? disk.Reserve.MeasuredTableBytes : 0);

        RepairServer ServerFor(bool isReplayingHints) => new(tree, rows, this, Reads)
        {
            Purges = disk.Directory.Purges,
            Scheduler = scheduler,
            IsReplayingHints = isReplayingHints,
            IsOwner = range => RoleOf(range) is not { IsOwner: false },
            IsBehind = range => peers.IsCatchingUp(TokenRange.Of(range).First),
            Purger = purger,
            Settler = settler,
            ExpiredBy = () => node.Clocks.DropsBefore,
        };
    }

    /// <summary>Limits the rate at which repair reads this node's disk.</summary>
    public IRateLimiter Reads { get; }

    /// <summary>Limits the rate at which this node replays hints, both per key and in ranges.</summary>
    public IRateLimiter HintRate { get; }

    /// <summary>Serves exchange and purge requests.</summary>
    public RepairServer Server { get; }

    /// <summary>Loads streamed partitions into this node's stores.</summary>
    public IBulkLoader Loader { get; }

    /// <summary>Runs the exchanges that this node initiates.</summary>
    public IPartitionExchange Exchange { get; }

    /// <summary>Runs the exchanges that replay range hints and hand off stray copies. They are a recovery, not a repair.</summary>
    public IPartitionExchange HintExchange { get; }

    /// <summary>Runs the steps of the purges that this node leads.</summary>
    public NodePurge Purge { get; }

    /// <inheritdoc/>
    public Task<ReplicaReply> StoreAsync(ReplicaStore store, long ringEpoch, CancellationToken cancellation) =>
        _replicaClient.AskAsync(_node.Self, store, ringEpoch, cancellation);

    /// <inheritdoc/>
    public Task<ReplicaReply[]> StoreAllAsync(IReadOnlyList<ReplicaStore> stores, long ringEpoch, CancellationToken cancellation) =>
        _replicaClient.AskLocalAsync(stores, ringEpoch, cancellation);

    /// <inheritdoc/>
    public Task<ReplicaReply[]> RemoveAsync(IReadOnlyList<RemoveRequest> requests, CancellationToken cancellation) =>
        _replicaClient.AskLocalAsync(requests, cancellation);

    /// <inheritdoc/>
    public Task<ReplicaReply> PruneAsync(PruneRequest request, CancellationToken cancellation) =>
        _replicaClient.AskAsync(_node.Self, request, cancellation);

    /// <inheritdoc/>
    public Task<ReplicaReply> SettleAsync(CancellationToken cancellation) => _replicaClient.SettleStoresAsync(cancellation);

    private static ulong NewPurgeId() => (ulong)Random.Shared.NextInt64(1, long.MaxValue);

    private IngestionTarget IngestionTargetOf(NodeDisk disk, int store) => new(
        disk.Stores[store].TryBeginIngestion,
        new RecordMerge(_node.Self, disk.Directory.Epochs.OfStore(store, _node.PartitionAround), _node.Clock)
        {
            Purges = disk.Directory.Purges,
        },
        (request, ringEpoch, cancellation) => _replicaClient.AskAsync(_node.Self, request, ringEpoch, cancellation),
        () => _node.Ring?.Epoch ?? 0)
    {
        Leaves = disk.Leaves.ElementAtOrDefault(store),
        Keys = disk.KeyIndexes[store],
        Changes = disk.Changes,
    };

    /// <summary>Whether this node owns a partition, and in which ring; null if the range is not a partition of the local ring.</summary>
    private PurgeRole? RoleOf(RepairRange range) => PurgeRole.Of(_node.Ring, range, _node.Self);
}
