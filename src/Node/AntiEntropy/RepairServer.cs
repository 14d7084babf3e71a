using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Merges records into this node's stores.</summary>
internal interface IRecordWriter
{
    /// <summary>
    /// Stores a record. Answered by <see cref="ReplicaStored"/> when it is durable, or <see cref="ReplicaRefusal"/>; only a cancellation throws.
    /// </summary>
    /// <param name="store">The record.</param>
    /// <param name="ringEpoch">The ring under which it was sent; the record is refused if the owners have changed since.</param>
    /// <param name="cancellation">The caller no longer waits.</param>
    Task<ReplicaReply> StoreAsync(ReplicaStore store, long ringEpoch, CancellationToken cancellation);
}

/// <summary>Answers the requests of exchanges from this node's hash tree and rows: those of peers, and this node's own.</summary>
/// <remarks>
/// Reads the disk on the calling thread, and completes only when the rate for reading allows it. Does not check that this node owns the
/// partition; the code that receives a peer's request does.
/// </remarks>
/// <param name="tree">The hash tree; null if the node has none.</param>
/// <param name="rows">The node's rows.</param>
/// <param name="writer">Stores records.</param>
/// <param name="disk">Limits the rate at which rows are read.</param>
internal sealed class RepairServer(MerkleTree? tree, IReplicaRows rows, IRecordWriter writer, IRateLimiter disk) : INearSide
{
    /// <summary>The purge numbers of this node's partitions; empty if nothing is purged.</summary>
    public PurgeTable Purges { get; init; } = new(_ => { });

    /// <summary>Versions that expired at this time or before count as deleted; null if this node's clock is too far off to judge.</summary>
    public Func<long?> ExpiredBy { get; init; } = () => null;

    /// <summary>Answers the requests of purges; null if nothing is purged.</summary>
    public PurgeServer? Purger { get; init; }

    /// <summary>Settles strong keys of which a promise forbids this node to store another owner's record; null if no key is strong.</summary>
    public IRegisterSettler? Settler { get; init; }

    /// <inheritdoc/>
    public PurgeView PurgeOf(RepairRange range)
    {
        var state = Purges.Of(TokenRange.Of(range));
        return new PurgeView(state.Number, state.IsOpen, ExpiredBy());
    }

    /// <inheritdoc/>
    public void TakeFloor(RepairRange range, RegisterFloor floor) => Purges.RaiseFloor(TokenRange.Of(range), floor);

    /// <inheritdoc/>
    public Task<ReplicaReply> AskAsync(RepairRequest request, CancellationToken cancellation) => AskAsync(request, long.MaxValue, cancellation);

    /// <summary>Answers a request of another node, made under the ring with that epoch.</summary>
    public async Task<ReplicaReply> AskAsync(RepairRequest request, long ringEpoch, CancellationToken cancellation)
    {
        try
        {
            if (Fault(request) is { } fault) return new ReplicaRefusal(RefusalReason.NotComparable, fault);
            return request switch
            {
                TreeQuery query => Hashes(query),
                LeafQuery query => await EntriesAsync(query, cancellation).ConfigureAwait(false),
                RecordQuery query => await RowsAsync(query, cancellation).ConfigureAwait(false),
                RecordPush push => await StoreAsync(push, ringEpoch, cancellation).ConfigureAwait(false),
                TransferQuery query => await RangeAsync(query, cancellation).ConfigureAwait(false),
                EntryOffer offer => await LackingAsync(offer, cancellation).ConfigureAwait(false),
                PurgeRequest purge when Purger is { } purger => await purger.AnswerAsync(purge, cancellation).ConfigureAwait(false),
                PurgeNumbersQuery => new PurgeNumbers(Purges.Encoded),
                _ => new ReplicaRefusal(RefusalReason.NotComparable, $"a {request.GetType().Name} has no answer"),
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
            throw new RepairException(new ReplicaRefusal(RefusalReason.Unreadable, e.Message));
        }

        Record? Read(ReadOnlyMemory<byte> rowKey) =>
            rows.Get(rowKey) is { } bytes ? RecordCodec.Decode(bytes) : null;
    }

    /// <summary>What is wrong with a request; null if it is valid.</summary>
    private static string? Fault(RepairRequest request)
    {
        var range = request.Range;
        if (range.LeafBits > LeafShape.SliceBits || range.FromLeaf >= range.UntilLeaf || range.UntilLeaf > 1u << (int)range.LeafBits)
            return $"[{range.FromLeaf}, {range.UntilLeaf}) of 2^{range.LeafBits} leaves is no partition";
        return request switch
        {
            LeafQuery { Limit: 0 or > LeafQuery.MaximumLimit } query =>
                $"{query.Limit} entries are asked for, not 1 to {LeafQuery.MaximumLimit}",
            LeafQuery query when query.Leaves.Length > LeafQuery.MaximumLeaves || !IsWithin(query.Leaves, 0, range) =>
                "the leaves are too many, or not of the partition",
            RecordQuery query when query.Tokens.Length > RecordQuery.MaximumTokens || query.LimitBytes > RecordQuery.MaximumLimitBytes =>
                "the request is over its limit",
            RecordPush push when push.Rows.Length > RecordPush.MaximumRows || push.Rows.Any(row => !IsOf(range, row)) =>
                "the rows are too many, or not of the partition",
            TransferQuery { LimitBytes: > RecordQuery.MaximumLimitBytes } => "the request is over its limit",
            PurgeList { Limit: 0 or > LeafQuery.MaximumLimit } => "the request is over its limit",
            PurgeRemove remove when remove.Tokens.Length != remove.Hashes.Length || remove.Tokens.Length > PurgeRemove.MaximumRecords =>
                "the numbers of tokens and hashes differ, or are too high",
            PurgePrune prune when prune.Keys.Length > PurgePrune.MaximumKeys => "the keys are too many",
            EntryOffer offer when offer.Tokens.Length != offer.Hashes.Length => "the numbers of tokens and hashes differ",
            _ => null,
        };
    }

    /// <summary>True if the tree nodes ascend and belong to the partition entirely.</summary>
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
        if (tree is null) return new ReplicaRefusal(RefusalReason.TreeNotReady, "this node keeps no trees");
        if (query.Range.LeafBits != tree.Shape.LeafBits)
        {
            return new ReplicaRefusal(
                RefusalReason.NotComparable, $"this node's trees have 2^{tree.Shape.LeafBits} leaves, not 2^{query.Range.LeafBits}");
        }

        if (query.Depth > Math.Min(TreeQuery.MaximumDepth, query.Level) || query.Level > tree.Shape.TopLevel
            || query.Nodes.Length > TreeQuery.MaximumHashes / TreeQuery.HashesPerNode((int)query.Depth)
            || !IsWithin(query.Nodes, (int)query.Level, query.Range))
        {
            return new ReplicaRefusal(RefusalReason.NotComparable, "the nodes are too many, or not of the partition");
        }

        if (!tree.IsWhole(new LeafRange((int)query.Range.FromLeaf, (int)query.Range.UntilLeaf)))
            return new ReplicaRefusal(RefusalReason.TreeNotReady, "the tree of the partition is being built");
        var each = TreeQuery.HashesPerNode((int)query.Depth);
        var hashes = ImmutableArray.CreateBuilder<uint>(query.Nodes.Length * each);
        foreach (var node in query.Nodes)
        {
            for (var place = 0; place < each; place++)
            {
                var hash = tree.HashOf((int)(query.Level - query.Depth), query.Depth == 0 ? (int)node : (int)node * each + place);
                var isUpperHalf = query.Depth == 0 ? place == 1 : query.IsUpperHalf;
                hashes.Add((uint)(isUpperHalf ? hash >> 32 : hash));
            }
        }

        return new TreeHashes(hashes.MoveToImmutable());
    }

    private async Task<LeafEntries> EntriesAsync(LeafQuery query, CancellationToken cancellation)
    {
        var shape = new LeafShape((int)query.Range.LeafBits);
        var entries = new EntryPage(query.Limit);
        foreach (var leaves in Adjacent(query.Leaves))
        {
            if (shape.StartOf(leaves.Until) is { } end && end.Value <= query.FromToken) continue;
            var (from, until) = shape.RowsOf(leaves);
            if (shape.StartOf(leaves.From)!.Value.Value < query.FromToken) from = RowKey.First(new Token(query.FromToken));
            if (!entries.Add(rows.Scan(from, until))) break;
        }

        await disk.SpendAsync(entries.BytesRead, cancellation).ConfigureAwait(false);
        return entries.Done();
    }

    private async Task<ReplicaReply> RowsAsync(RecordQuery query, CancellationToken cancellation)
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
                if (bytes >= query.LimitBytes && found.Count > 0) return await PageAsync(isEnd: false).ConfigureAwait(false);
                found.Add(new ReplicaRow(row.Key, row.Value));
                bytes += row.Key.Length + row.Value.Length;
            }
        }

        return await PageAsync(isEnd: true).ConfigureAwait(false);

        async Task<ReplicaReply> PageAsync(bool isEnd)
        {
            await disk.SpendAsync(bytes, cancellation).ConfigureAwait(false);
            return new ReplicaRows(found.ToImmutable(), isEnd) { PurgeNumber = purgeNumber };
        }
    }

    private async Task<ReplicaReply> RangeAsync(TransferQuery query, CancellationToken cancellation)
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

        await disk.SpendAsync(bytes, cancellation).ConfigureAwait(false);
        return new ReplicaRows(found.ToImmutable(), isEnd) { PurgeNumber = purgeNumber, Floor = Purges.FloorOf(TokenRange.Of(query.Range)) };
    }

    /// <summary>
    /// The purge number under which rows are read from now on. It is at least the caller's, which refuses records read under an older one.
    /// </summary>
    private ulong NumberAtRead(RepairRange range, ulong askersNumber)
    {
        var partition = TokenRange.Of(range);
        if (askersNumber > Purges.Of(partition).Number) Purges.Adopt(partition, askersNumber);
        return Purges.Of(partition).Number;
    }

    private async Task<ReplicaReply> StoreAsync(RecordPush push, long ringEpoch, CancellationToken cancellation)
    {
        // A node that pulls a partition adopts its purge number with the first rows.
        var partition = TokenRange.Of(push.Range);
        if (push.PurgeNumber > Purges.Of(partition).Number) Purges.Adopt(partition, push.PurgeNumber);
        var replies = await Task.WhenAll(push.Rows.Select(
            row => writer.StoreAsync(new ReplicaStore(RowKey.KeyOf(row.RowKey), row.Record) { PurgeNumber = push.PurgeNumber }, ringEpoch, cancellation)))
            .ConfigureAwait(false);
        if (Settler is { } settler && replies.Any(IsForbidden))
        {
            await settler.SettleAsync([.. push.Rows.Where((_, place) => IsForbidden(replies[place])).Select(row => RowKey.KeyOf(row.RowKey))], cancellation)
                .ConfigureAwait(false);
            replies = [.. replies.Where(reply => !IsForbidden(reply))];
        }

        return replies.FirstOrDefault(reply => reply is not ReplicaStored) ?? new ReplicaStored();

        // Of a strong key, by a promise (RoundWriter).
        static bool IsForbidden(ReplicaReply reply) => reply is ReplicaRefusal { Reason: RefusalReason.Changed };
    }

    private async Task<ReplicaReply> LackingAsync(EntryOffer offer, CancellationToken cancellation)
    {
        var held = new EntryPage(uint.MaxValue);
        foreach (var token in offer.Tokens.Distinct())
        {
            var until = RowKey.EndOf(new Token(token));
            held.Add(rows.Scan(RowKey.First(new Token(token)), until));
        }

        await disk.SpendAsync(held.BytesRead, cancellation).ConfigureAwait(false);
        return new EntriesWanted(EntryDifference.Shortfall(offer, held.Done()));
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
