using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Merges another owner's records of a partition into this node's stores, by streaming them or by comparing Merkle trees. Partition moves
/// and rebuilds both use it. It has no sockets or threads of its own.
/// </summary>
/// <param name="rows">Streams rows from other nodes.</param>
/// <param name="send">Sends the requests of an exchange to other nodes.</param>
/// <param name="local">This node's side of an exchange, and its purge numbers.</param>
/// <param name="loader">Stores streamed rows.</param>
/// <param name="rateLimiter">Limits the rate at which data is received.</param>
/// <param name="time">The clock.</param>
internal sealed class RangeCopy(
    IRowSource rows, SendToReplica send, ILocalSide local, IBulkLoader loader, IRateLimiter rateLimiter, TimeProvider time)
{
    /// <summary>A slow stream commits its rows this often, which bounds the work that a crash or a purge can undo.</summary>
    private static readonly TimeSpan CommitInterval = TimeSpan.FromSeconds(10);

    public BackgroundScheduler Scheduler { get; init; } = BackgroundScheduler.Unlimited;

    /// <summary>The size of the frames to request.</summary>
    public int FrameBytes { get; init; } = RowStreamRequest.MaximumFrameBytes;

    /// <summary>Streams rows from a source and stores them in chunks. If the source fails, the rows received so far are kept.</summary>
    /// <remarks>The rows of a listing are only reported.</remarks>
    /// <param name="source">The source.</param>
    /// <param name="request">The rows to read.</param>
    /// <param name="store">The only store to load; null for all.</param>
    /// <param name="isArrival">True if this node is receiving the partition as a new owner, in the move that fences the request.</param>
    /// <param name="onCommitted">Called with each chunk once it is durable, and with true if the stream has ended.</param>
    /// <param name="cancellation">Cancels the stream.</param>
    /// <exception cref="RefusalException">The source or the local store failed.</exception>
    public async Task StreamAsync(
        ReplicaId source, RowStreamRequest request, int? store, bool isArrival, Func<LoadedChunk, bool, Task> onCommitted,
        CancellationToken cancellation)
    {
        request = request with { PurgeNumber = local.PurgeOf(request.Partition).Number, FrameBytes = FrameBytes };
        var range = TokenRange.Of(request.Partition);
        var arrivalEpoch = isArrival ? request.FenceEpoch : null;
        using var load = request.WantsOnlyBallots ? new StrongKeyListing(range) : loader.Begin(range, store, arrivalEpoch, isCopy: true);
        var frames = rows.ReadAsync(source, request, cancellation).GetAsyncEnumerator(cancellation);
        await using var closing = frames.ConfigureAwait(false);
        var (committedAt, uncommitted) = (time.GetTimestamp(), 0);
        var floor = default(RegisterFloor);
        var scannedBytes = 0L;
        for (var isEnd = false; !isEnd;)
        {
            try
            {
                var hasFrame = await frames.MoveNextAsync().ConfigureAwait(false);
                Invariant.Assert(hasFrame);
            }
            catch (RefusalException) when (uncommitted > 0)
            {
                await CommitAsync(isEnd: false).ConfigureAwait(false);
                throw;
            }

            cancellation.ThrowIfCancellationRequested();
            var frame = frames.Current;
            if (frame.Floor != floor) local.AdoptFloor(request.Partition, floor = frame.Floor);
            // A new owner has missed the partition's purges, and needs their number even if no row is left.
            if (frame.PurgeNumber > local.PurgeOf(request.Partition).Number) local.AdoptPurgeNumber(request.Partition, frame.PurgeNumber);
            using (await Scheduler.BeginAsync(request.Work, cancellation).ConfigureAwait(false))
            {
                foreach (var row in frame.Rows) load.Add(row.RowKey.Span, row.Record, frame.PurgeNumber);
            }

            (isEnd, uncommitted) = (frame.IsEnd, uncommitted + frame.Rows.Length);
            if (!isEnd) scannedBytes += FrameBytes;
            await rateLimiter.SpendAsync(StreamCodec.BytesOf(frame), cancellation).ConfigureAwait(false);
            if (uncommitted == 0 || !(isEnd || load.IsFull || time.GetElapsedTime(committedAt) >= CommitInterval)) continue;
            await CommitAsync(isEnd).ConfigureAwait(false);
            (committedAt, uncommitted) = (time.GetTimestamp(), 0);
        }

        async Task CommitAsync(bool isEnd)
        {
            LoadedChunk chunk;
            using (Scheduler.Begin(request.Work)) chunk = await load.CommitAsync(cancellation).ConfigureAwait(false);
            await onCommitted(chunk with { ScannedBytes = scannedBytes }, isEnd).ConfigureAwait(false);
            scannedBytes = 0;
        }
    }

    /// <summary>Reads a listing (<see cref="RowStreamRequest.WantsOnlyBallots"/>) from an owner, which may be this node.</summary>
    public IAsyncEnumerable<ReplicaRows> ListAsync(ReplicaId owner, RowStreamRequest request, CancellationToken cancellation)
    {
        var listing = request with { Filter = RowFilter.Registers, WantsOnlyBallots = true, FrameBytes = FrameBytes };
        return rows.ReadAsync(owner, listing, cancellation);
    }

    /// <summary>Compares a partition's Merkle trees with a source, and fetches the records that differ.</summary>
    /// <returns>False if the exchange is not possible, for example because a tree is being rebuilt. Stream the rows instead.</returns>
    /// <exception cref="RefusalException">The exchange failed, but a retry is likely to succeed.</exception>
    public async Task<bool> TryExchangeAsync(ReplicaId source, RepairRange partition, CancellationToken cancellation)
    {
        var report = await PartitionExchange
            .RunAsync(new ReceivingSide(local), new SourceSide(source, send), rateLimiter, partition, ExchangeMode.Pull, cancellation)
            .ConfigureAwait(false);
        return report.Refusal is RefusalReason.Overloaded or RefusalReason.StalePurge
            ? throw new RefusalException(new ReplicaRefusal(report.Refusal.Value, report.Detail))
            : report.Outcome != ExchangeOutcome.Failed;
    }

    private sealed class SourceSide(ReplicaId source, SendToReplica send) : IRepairSide
    {
        public Task<ReplicaReply> AskAsync(RepairRequest request, CancellationToken cancellation) => send(source, request, cancellation);
    }

    /// <summary>
    /// Hides an open purge from the exchange, which would otherwise skip the tombstones that this node lacks. The source may hold the only
    /// remaining copy of an acknowledged delete.
    /// </summary>
    private sealed class ReceivingSide(ILocalSide local) : ILocalSide
    {
        public bool HasSubleaves => local.HasSubleaves;

        public PurgeView PurgeOf(RepairRange range) => local.PurgeOf(range) with { IsOpen = false };

        public void AdoptFloor(RepairRange range, RegisterFloor floor) => local.AdoptFloor(range, floor);

        public void AdoptPurgeNumber(RepairRange range, ulong number) => local.AdoptPurgeNumber(range, number);

        public Task<ReplicaReply> AskAsync(RepairRequest request, CancellationToken cancellation) => local.AskAsync(request, cancellation);

        public Task<ImmutableArray<Record?>> ReadAsync(IReadOnlyList<ReadOnlyMemory<byte>> rowKeys, CancellationToken cancellation) =>
            local.ReadAsync(rowKeys, cancellation);
    }
}
