using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Merges records into this node's stores.</summary>
internal interface IRecordWriter
{
    /// <summary>
    /// Stores a record. Returns <see cref="ReplicaStored"/> once it is durable, or <see cref="ReplicaRefusal"/>. Only cancellation throws.
    /// </summary>
    /// <param name="store">The record.</param>
    /// <param name="ringEpoch">The sender's ring epoch. The record is rejected if the owners have changed since then.</param>
    /// <param name="cancellation">Stops the wait.</param>
    Task<ReplicaReply> StoreAsync(ReplicaStore store, long ringEpoch, CancellationToken cancellation);

    /// <summary>Stores many records, and returns the responses in the same order.</summary>
    Task<ReplicaReply[]> StoreAllAsync(IReadOnlyList<ReplicaStore> stores, long ringEpoch, CancellationToken cancellation) =>
        Task.WhenAll(stores.Select(store => StoreAsync(store, ringEpoch, cancellation)));
}

/// <summary>Serves local and remote anti-entropy requests from this node's Merkle tree and rows.</summary>
/// <remarks>
/// Reads the disk on the calling thread and completes only when the read rate limit allows. Does not check that this node owns the
/// partition; the code that receives a peer's request does that.
/// </remarks>
/// <param name="tree">The Merkle tree; null if the node has none.</param>
/// <param name="rows">The node's rows.</param>
/// <param name="writer">Stores records.</param>
/// <param name="disk">Limits the rate at which rows are read.</param>
internal sealed class RepairServer(MerkleTree? tree, IReplicaRows rows, IRecordWriter writer, IRateLimiter disk) : ILocalSide
{
    public BackgroundScheduler Scheduler { get; init; } = BackgroundScheduler.Unlimited;

    /// <summary>False for a partition that this node holds only until it has handed it off.</summary>
    public Func<RepairRange, bool> IsOwner { get; init; } = _ => true;

    /// <summary>True if this is the local side of the exchanges that replay range hints.</summary>
    public bool IsReplayingHints { get; init; }

    /// <summary>True for a partition in which other nodes hold hints for this one.</summary>
    public Func<RepairRange, bool> IsBehind { get; init; } = _ => false;

    /// <summary>The purge numbers of this node's partitions; empty if nothing is purged.</summary>
    public PurgeTable Purges { get; init; } = new(_ => { });

    /// <summary>Versions that expired at or before this time count as deleted; null if the local clock is too skewed to tell.</summary>
    public Func<long?> ExpiredBy { get; init; } = () => null;

    /// <summary>Serves purge requests; null if nothing is purged.</summary>
    public PurgeServer? Purger { get; init; }

    /// <summary>
    /// Settles strong keys when a promise prevents this node from storing another owner's record; null if no key is strong.
    /// </summary>
    public IRegisterSettler? Settler { get; init; }

    /// <inheritdoc/>
    public bool HasSubleaves => tree?.HasSubleaves == true;

    /// <inheritdoc/>
    public PurgeView PurgeOf(RepairRange range)
    {
        var state = Purges.Of(TokenRange.Of(range));
        return new PurgeView(state.Number, state.IsOpen, ExpiredBy());
    }

    /// <inheritdoc/>
    public void AdoptFloor(RepairRange range, RegisterFloor floor) => Purges.RaiseFloor(TokenRange.Of(range), floor);

    /// <inheritdoc/>
    public void AdoptPurgeNumber(RepairRange range, ulong number) => Purges.Adopt(TokenRange.Of(range), number);

    /// <inheritdoc/>
    public Task<ReplicaReply> AskAsync(RepairRequest request, CancellationToken cancellation) =>
        AskAsync(request, long.MaxValue, cancellation);

    /// <summary>Serves a request that another node made under the given ring epoch.</summary>
    public async Task<ReplicaReply> AskAsync(RepairRequest request, long ringEpoch, CancellationToken cancellation)
    {
        try
        {
            if (Validate(request) is { } error) return new ReplicaRefusal(RefusalReason.NotComparable, error);
            return request switch
            {
                TreeQuery query => Hashes(query),
                LeafQuery query => await ServeAsync(WorkOf(query), () => Entries(query), cancellation).ConfigureAwait(false),
                RecordQuery query => await ServeAsync(WorkOf(query), () => Rows(query), cancellation).ConfigureAwait(false),
                RecordPush push => await StoreAsync(push, ringEpoch, cancellation).ConfigureAwait(false),
                TransferQuery query => await ServeAsync(WorkOf(query), () => Range(query), cancellation).ConfigureAwait(false),
                EntryOffer offer => await ServeAsync(WorkOf(offer), () => Lacking(offer), cancellation).ConfigureAwait(false),
                PurgeRequest purge when Purger is { } purger => await purger.HandleAsync(purge, cancellation).ConfigureAwait(false),
                HoldingsQuery query when Purger is { } purger => await purger.ReportAsync(query, cancellation).ConfigureAwait(false),
                PurgeNumbersQuery => new PurgeNumbers(Purges.Encoded),
                _ => new ReplicaRefusal(RefusalReason.NotComparable, $"unsupported request {request.GetType().Name}"),
            };
        }
        catch (RegisterNotSettledException e)
        {
            return new ReplicaRefusal(RefusalReason.Unreachable, $"a strong key cannot be settled: {e.Message}");
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return new ReplicaRefusal(RefusalReason.Unreadable, e.Message);
        }
    }

    /// <inheritdoc/>
    public Task<ImmutableArray<Record?>> ReadAsync(IReadOnlyList<ReadOnlyMemory<byte>> rowKeys, CancellationToken cancellation)
    {
        try
        {
            return Task.FromResult(rowKeys.Select(Read).ToImmutableArray());
        }
        catch (Exception e)
        {
            throw new RefusalException(new ReplicaRefusal(RefusalReason.Unreadable, e.Message));
        }

        Record? Read(ReadOnlyMemory<byte> rowKey) =>
            rows.Get(rowKey) is { } bytes ? RecordCodec.Decode(bytes) : null;
    }

    /// <summary>
    /// A handoff is part of a move, and must not wait for it: the old copy misses every new write, so the comparison grows with any delay.
    /// </summary>
    private WorkClass WorkOf(RepairRequest request)
    {
        if (IsReplayingHints || (request is EntryOffer && IsBehind(request.Range))) return WorkClass.Recovery;
        return request is TransferQuery or EntryOffer || !IsOwner(request.Range) ? WorkClass.Move : WorkClass.Repair;
    }

    /// <summary>Returns the reason that a request is invalid, or null if it is valid.</summary>
    private static string? Validate(RepairRequest request)
    {
        var range = request.Range;
        if (!IsValid(range)) return $"leaf range [{range.FromLeaf}, {range.UntilLeaf}) of 2^{range.LeafBits} is not a valid partition";
        return request switch
        {
            LeafQuery { Limit: 0 or > LeafQuery.MaximumLimit } query =>
                $"the entry limit must be from 1 to {LeafQuery.MaximumLimit}, not {query.Limit}",
            LeafQuery { SubleafBits: > TreeQuery.MaximumSubleafBits } or TreeQuery { SubleafBits: > TreeQuery.MaximumSubleafBits } =>
                "too many subleaves",
            TreeQuery { SubleafBits: > 0, Level: > 0 } => "only leaves have subleaves",
            LeafQuery query when query.Leaves.Length > LeafQuery.MaximumLeaves || !IsWithin(query.Leaves, 0, DividedRangeOf(query)) =>
                "too many leaves, or leaves outside the partition",
            RecordQuery query when query.Tokens.Length > RecordQuery.MaximumTokens || query.LimitBytes > RecordQuery.MaximumLimitBytes =>
                "the request exceeds the size limit",
            RecordPush push when push.Rows.Length > RecordPush.MaximumRows || push.Rows.Any(row => !IsOf(range, row)) =>
                "too many rows, or rows outside the partition",
            TransferQuery { LimitBytes: > RecordQuery.MaximumLimitBytes } => "the request exceeds the size limit",
            PurgeList { Limit: 0 or > LeafQuery.MaximumLimit } => "the request exceeds the size limit",
            PurgeRemove remove when remove.Tokens.Length != remove.Hashes.Length || remove.Tokens.Length > PurgeRemove.MaximumRecords =>
                "the token and hash counts differ or exceed the limit",
            HoldingsQuery query when query.Partitions.Length > HoldingsQuery.MaximumPartitions || !query.Partitions.All(IsValid) =>
                "too many partitions, or invalid ones",
            PurgePrune prune when prune.Keys.Length > PurgePrune.MaximumKeys => "too many keys",
            EntryOffer offer when offer.Tokens.Length != offer.Hashes.Length => "the token and hash counts differ",
            _ => null,
        };
    }

    /// <summary>A query's partition, in the units of its list of leaves.</summary>
    private static RepairRange DividedRangeOf(LeafQuery query)
    {
        var (range, bits) = (query.Range, (int)query.SubleafBits);
        return new RepairRange(range.FromLeaf << bits, range.UntilLeaf << bits, range.LeafBits + query.SubleafBits);
    }

    private static bool IsValid(RepairRange range) =>
        range.LeafBits <= LeafShape.SliceBits && range.FromLeaf < range.UntilLeaf && range.UntilLeaf <= 1u << (int)range.LeafBits;

    /// <summary>True if the tree nodes are in ascending order and lie entirely within the partition.</summary>
    private static bool IsWithin(ImmutableArray<uint> nodes, int level, RepairRange range)
    {
        for (var i = 0; i < nodes.Length; i++)
        {
            if (i > 0 && nodes[i] <= nodes[i - 1]) return false;
            if ((ulong)nodes[i] << (2 * level) < range.FromLeaf || ((ulong)nodes[i] + 1) << (2 * level) > range.UntilLeaf) return false;
        }

        return true;
    }

    private static bool IsOf(RepairRange range, ReplicaRow row) =>
        RowKey.IsRecord(row.RowKey.Span)
        && new LeafShape((int)range.LeafBits).LeafOf(RowKey.TokenOf(row.RowKey.Span)) is var leaf
        && leaf >= range.FromLeaf && leaf < range.UntilLeaf;

    private ReplicaReply Hashes(TreeQuery query)
    {
        if (tree is null) return new ReplicaRefusal(RefusalReason.TreeNotReady, "this node has no Merkle tree");
        if (query.Range.LeafBits != tree.Shape.LeafBits)
        {
            return new ReplicaRefusal(
                RefusalReason.NotComparable, $"this node's Merkle tree has 2^{tree.Shape.LeafBits} leaves, not 2^{query.Range.LeafBits}");
        }

        if (query.Depth > Math.Min(TreeQuery.MaximumDepth, query.Level) || query.Level > tree.Shape.TopLevel
            || query.Nodes.Length > TreeQuery.MaximumHashes / (TreeQuery.HashesPerNode((int)query.Depth) << (int)query.SubleafBits)
            || !IsWithin(query.Nodes, (int)query.Level, query.Range))
        {
            return new ReplicaRefusal(RefusalReason.NotComparable, "too many tree nodes, or tree nodes outside the partition");
        }

        if (!tree.IsWhole(new LeafRange((int)query.Range.FromLeaf, (int)query.Range.UntilLeaf)))
            return new ReplicaRefusal(RefusalReason.TreeNotReady, "the partition's Merkle tree is still being built");
        if (query.SubleafBits > 0) return SubleafHashes.ToReply(tree.SubleavesOf(query.Nodes, 1 << (int)query.SubleafBits));
        var each = TreeQuery.HashesPerNode((int)query.Depth);
        var hashes = ImmutableArray.CreateBuilder<uint>(query.Nodes.Length * each);
        foreach (var node in query.Nodes)
        {
            for (var index = 0; index < each; index++)
            {
                var hash = tree.HashOf((int)(query.Level - query.Depth), query.Depth == 0 ? (int)node : (int)node * each + index);
                var isUpperHalf = query.Depth == 0 ? index == 1 : query.IsUpperHalf;
                hashes.Add((uint)(isUpperHalf ? hash >> 32 : hash));
            }
        }

        return new TreeHashes(hashes.MoveToImmutable());
    }

    /// <summary>
    /// Reads rows at once, and delays the response instead of the read. Otherwise the partition could be dropped or lost between the
    /// caller's checks and the read, and the response would silently lack its rows.
    /// </summary>
    private async Task<ReplicaReply> ServeAsync(WorkClass work, Func<(ReplicaReply, long)> read, CancellationToken cancellation)
    {
        (ReplicaReply Reply, long Bytes) result;
        using (Scheduler.Begin(work)) result = read();
        // As with per-key hints, only the scheduler and the sender's rate limit slow a recovery down.
        if (work != WorkClass.Recovery) await disk.SpendAsync(result.Bytes, cancellation).ConfigureAwait(false);
        await Scheduler.PauseAsync(work, cancellation).ConfigureAwait(false);
        return result.Reply;
    }

    private (ReplicaReply Reply, long BytesRead) Entries(LeafQuery query)
    {
        var shape = new LeafShape((int)DividedRangeOf(query).LeafBits);
        var entries = new EntryPage(query.Limit);
        foreach (var leaves in Adjacent(query.Leaves))
        {
            if (shape.StartOf(leaves.Until) is { } end && end.Value <= query.FromToken) continue;
            var (from, until) = shape.RowsOf(leaves);
            if (shape.StartOf(leaves.From)!.Value.Value < query.FromToken) from = RowKey.First(new Token(query.FromToken));
            if (!entries.Add(rows.Scan(from, until))) break;
        }

        return (entries.Done(), entries.BytesRead);
    }

    private (ReplicaReply Reply, long BytesRead) Rows(RecordQuery query)
    {
        var purgeNumber = NumberAtRead(query.Range, query.PurgeNumber);
        var found = ImmutableArray.CreateBuilder<ReplicaRow>();
        var bytes = 0L;
        foreach (var token in query.Tokens)
        {
            var from = RowKey.First(new Token(token));
            if (query.After.Length > 0 && from.AsSpan().SequenceCompareTo(query.After.Span) <= 0)
            {
                if (token < RowKey.TokenOf(query.After.Span).Value) continue;
                from = RowKey.After(query.After.Span);
            }

            var until = RowKey.EndOf(new Token(token));
            foreach (var row in rows.Scan(from, until).Where(row => RowKey.IsRecord(row.Key.Span)))
            {
                if (bytes >= query.LimitBytes && found.Count > 0) return (Page(isEnd: false), bytes);
                found.Add(new ReplicaRow(row.Key, row.Value));
                bytes += row.Key.Length + row.Value.Length;
            }
        }

        return (Page(isEnd: true), bytes);

        ReplicaRows Page(bool isEnd) => new(found.ToImmutable(), isEnd) { PurgeNumber = purgeNumber };
    }

    private (ReplicaReply Reply, long BytesRead) Range(TransferQuery query)
    {
        var purgeNumber = NumberAtRead(query.Range, query.PurgeNumber);
        var shape = new LeafShape((int)query.Range.LeafBits);
        var (from, until) = shape.RowsOf(new LeafRange((int)query.Range.FromLeaf, (int)query.Range.UntilLeaf));
        if (!query.After.IsEmpty && from.AsSpan().SequenceCompareTo(query.After.Span) <= 0) from = RowKey.After(query.After.Span);
        var found = ImmutableArray.CreateBuilder<ReplicaRow>();
        var bytes = 0L;
        var isEnd = true;
        // A record too large for a lane stays here, and this node keeps the partition because of it (PartitionPull).
        foreach (var row in rows.Scan(from, until).Where(row => RowKey.IsRecord(row.Key.Span) && row.Value.Length <= Record.MaximumBytes))
        {
            if ((bytes >= query.LimitBytes && found.Count > 0) || found.Count == RecordPush.MaximumRows)
            {
                isEnd = false;
                break;
            }

            found.Add(new ReplicaRow(row.Key, row.Value));
            bytes += row.Key.Length + row.Value.Length;
        }

        var floor = Purges.FloorOf(TokenRange.Of(query.Range));
        return (new ReplicaRows(found.ToImmutable(), isEnd) { PurgeNumber = purgeNumber, Floor = floor }, bytes);
    }

    /// <summary>
    /// The purge number to read rows under. It is raised to at least the caller's, because the caller rejects records read under an older
    /// one.
    /// </summary>
    private ulong NumberAtRead(RepairRange range, ulong callersNumber)
    {
        var partition = TokenRange.Of(range);
        if (callersNumber > Purges.Of(partition).Number) Purges.Adopt(partition, callersNumber);
        return Purges.Of(partition).Number;
    }

    private async Task<ReplicaReply> StoreAsync(RecordPush push, long ringEpoch, CancellationToken cancellation)
    {
        // A node that receives a partition adopts its purge number with the first rows.
        var partition = TokenRange.Of(push.Range);
        if (push.PurgeNumber > Purges.Of(partition).Number) Purges.Adopt(partition, push.PurgeNumber);
        var stores = push.Rows.Select(row => new ReplicaStore(RowKey.KeyOf(row.RowKey), row.Record) { PurgeNumber = push.PurgeNumber });
        var replies = await writer.StoreAllAsync([.. stores], ringEpoch, cancellation).ConfigureAwait(false);
        if (Settler is { } settler && replies.Any(IsForbidden))
        {
            var forbidden = push.Rows.Where((_, index) => IsForbidden(replies[index])).Select(row => RowKey.KeyOf(row.RowKey));
            await settler.SettleAsync([.. forbidden], cancellation).ConfigureAwait(false);
            replies = [.. replies.Where(reply => !IsForbidden(reply))];
        }

        return replies.FirstOrDefault(reply => reply is not ReplicaStored) ?? new ReplicaStored();

        // A promise on a strong key has blocked the write (RoundWriter).
        static bool IsForbidden(ReplicaReply reply) => reply is ReplicaRefusal { Reason: RefusalReason.Changed };
    }

    private (ReplicaReply Reply, long BytesRead) Lacking(EntryOffer offer)
    {
        var held = new EntryPage(uint.MaxValue);
        held.Add(TokenLookup.RecordsAt(rows, [.. offer.Tokens.Distinct().Order()]).Select(found => found.Row));
        return (new EntriesWanted(EntryDifference.Shortfall(offer, held.Done())), held.BytesRead);
    }

    /// <summary>Joins adjacent leaves into ranges, so that each range is read at once.</summary>
    private static IEnumerable<LeafRange> Adjacent(ImmutableArray<uint> leaves)
    {
        for (var i = 0; i < leaves.Length;)
        {
            var first = i;
            for (i++; i < leaves.Length && leaves[i] == leaves[i - 1] + 1;) i++;
            yield return new LeafRange((int)leaves[first], (int)leaves[i - 1] + 1);
        }
    }
}
