using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// This node's row streams: serves other nodes' streams, and reads from them for partition moves and rebuilds. Created once per actor
/// system. Thread-safe.
/// </summary>
internal sealed class NodeStreams : IRestoreSender
{
    /// <summary>Under a low rate limit, frames shrink so that this many arrive per second.</summary>
    private const int FramesPerSecond = 16;

    private readonly NodeContext _node;
    private readonly NodeDisk _disk;
    private readonly PeerTable _peers;
    private readonly NodeRepair _repair;
    private readonly SendToReplica _send;
    private readonly TransferLog _transfers;
    private readonly StreamClient _client;
    private readonly PagedRowSource _pages;
    private readonly ReplicaRestore _restore;

    public NodeStreams(
        NodeContext node, NodeDisk disk, PeerTable peers, BackgroundScheduler scheduler, NodeRepair repair, SendToReplica send,
        TransferLog transfers)
    {
        (_node, _disk, _peers, _repair, _send) = (node, disk, peers, repair, send);
        _transfers = transfers;
        var rows = new StoreRows(disk.Stores, disk.LastChanges);
        _restore = new ReplicaRestore(rows, repair.Loader, () => node.Ring!, RequireFreeSpace, node.Time) { Scheduler = scheduler };
        Server = new StreamServer(rows, disk.Directory.Purges, peers.Sessions, RefusalOf, bytes => node.Meters.StreamedBytes.Add(bytes))
        {
            Scheduler = scheduler,
            Restores = _restore,
        };
        _client = new StreamClient(peers.Sessions, ConnectAsync, node.Time);
        _pages = new PagedRowSource(send);
    }

    /// <summary>Serves the stream connections that the <see cref="LaneListener"/> accepts.</summary>
    public StreamServer Server { get; }

    /// <summary>Creates a copier whose streams share a rate limit.</summary>
    /// <param name="bytesPerSecond">The limit, which applies in addition to the scheduler's share.</param>
    /// <param name="onReceived">Called with the size of each frame or response.</param>
    public RangeCopy CreateCopy(long bytesPerSecond, Action<long> onReceived)
    {
        var limiter = new MeteredLimiter(new ByteRateLimiter(bytesPerSecond, _node.Time), bytes =>
        {
            if (bytes > 0) RequireFreeSpace();
            onReceived(bytes);
        });
        return new RangeCopy(this, _send, _repair.Server, _repair.Loader, limiter, _node.Time)
        {
            Scheduler = Server.Scheduler,
            FrameBytes = (int)Math.Min(RowStreamRequest.MaximumFrameBytes, bytesPerSecond / FramesPerSecond),
        };
    }

    /// <inheritdoc/>
    public IAsyncEnumerable<ReplicaRows> ReadAsync(ReplicaId source, RowStreamRequest request, CancellationToken cancellation)
    {
        if (source == _node.Self) return Server.ReadLocallyAsync(request, cancellation);
        // Until the lane is open, the source's lane port may be unknown. The client then fails without choosing a slow path.
        var isOpen = _peers.States.TryGetValue(source, out var state) && state.IsOpen;
        var canStream = _peers.Sessions.Outbound.ContainsKey(source);
        return (canStream || !isOpen ? _client : (IRowSource)_pages).ReadAsync(source, request, cancellation);
    }

    /// <inheritdoc/>
    public async Task SendAsync(ReplicaId owner, RestoreLoad load, IReadOnlyList<ReplicaRows> frames, CancellationToken cancellation)
    {
        if (owner != _node.Self)
        {
            await _client.LoadAsync(owner, load, frames, cancellation).ConfigureAwait(false);
            return;
        }

        if (RefusalOf(load.Rows) is { } refusal) throw new RefusalException(refusal);
        var next = 0;
        await Task.Run(() => _restore.LoadAsync(load, () => new(frames[next++]), cancellation), cancellation).ConfigureAwait(false);
    }

    private Task<Stream> ConnectAsync(LaneRoute route, CancellationToken cancellation) => LaneConnection.OpenStreamAsync(
        route.Host, route.Port, _node.Settings.Security.Remote?.ToConnect(route.Host), route.Hello, cancellation);

    /// <summary>Stops a stream before it fills the disk, which would make the stores read-only.</summary>
    private void RequireFreeSpace()
    {
        var directory = _node.Settings.DataDirectory;
        if (DiskSpace.Of(directory) is not { Free: var free } || free >= _disk.NeededBytes) return;
        throw new RefusalException(new ReplicaRefusal(
            RefusalReason.ReadOnly,
            $"the disk of {directory} is nearly full: {free} bytes are free, and {_disk.NeededBytes} are reserved for client writes. " +
            "Free some space, and the transfer will resume"));
    }

    private ReplicaRefusal? RefusalOf(RowStreamRequest request)
    {
        if (!_disk.Identity.IsConfirmed)
            return new ReplicaRefusal(RefusalReason.Unconfirmed, $"the node is waiting for {_disk.Identity.WaitingFor}");
        if (request is { FenceEpoch: { } epoch, AcceptsUnverified: false }
            && _disk.Gate.WhyUnverified(new TransferQuery(request.Partition, default, 0, epoch)) is { } unverified)
        {
            return unverified;
        }

        if (_node.Ring is not { } ring) return new ReplicaRefusal(RefusalReason.StaleRing, "this node has no ring yet");
        return OwnerCheck.RefusalOf(_node.Self, _disk, ring, request.Partition, request.FenceEpoch)
            ?? LocalCopy.RefusalOf(_node.Self, ring, request, _transfers);
    }

    /// <summary>Counts bytes before it limits them.</summary>
    private sealed class MeteredLimiter(ByteRateLimiter limit, Action<long> count) : IRateLimiter
    {
        public ValueTask SpendAsync(long bytes, CancellationToken cancellation)
        {
            count(bytes);
            return limit.SpendAsync(bytes, cancellation);
        }
    }
}
