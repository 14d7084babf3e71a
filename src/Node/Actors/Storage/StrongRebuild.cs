using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Restores this node's votes on strong keys, after <see cref="RangeRebuild"/> has fetched its lost rows. With them the node has forgotten what it had
/// promised, so something old could still be agreed on with its vote.
/// </summary>
/// <remarks>
/// <code>
/// Renew    has a ring decided in which the partitions count as changed: that voids everything older
/// Settle   the other owners agree on each strong key that one of them holds. This takes a majority of all owners, without this node
/// Remove   the range is off the list of lost ones, and the node votes again
/// </code>
/// <para>Bound: one page of a peer at a time.</para>
/// </remarks>
/// <param name="node">This node.</param>
/// <param name="disk">Its data directory and stores.</param>
/// <param name="ask">Sends a request to another replica.</param>
/// <param name="settler">Settles strong keys.</param>
/// <param name="changes">Proposes rings.</param>
internal sealed class StrongRebuild(NodeContext node, NodeDisk disk, AskReplica ask, IRegisterSettler settler, RingChanges changes)
{
    private const int PageRows = 512;
    private const int PageBytes = 48 * 1024;

    /// <summary>The owners whose keys are settled, for each part of a store and the ring that has voided its promises.</summary>
    private readonly HashSet<(int Store, int Partition, long RingEpoch, ReplicaId Owner)> _settled = [];

    /// <summary>Restores what can be restored now in a store.</summary>
    /// <returns>What the rest waits for, for people; null for nothing.</returns>
    public async Task<string?> RunAsync(Ring ring, int store, CancellationToken cancellation)
    {
        if (!disk.Lost[store].All.Any(range => range.IsFetched)) return null;
        if (ring.Conflicts.HasStrong) ring = await RenewAsync(ring, store, cancellation).ConfigureAwait(false);
        string? waitingFor = null;
        foreach (var part in LostPart.Of(ring, disk.Lost[store].All.Where(range => range.IsFetched)))
        {
            try
            {
                waitingFor = await SettleAsync(ring, store, part, cancellation).ConfigureAwait(false) ?? waitingFor;
            }
            catch (RegisterNotSettledException e)
            {
                waitingFor = $"a majority of the owners without this node, to settle the strong keys of partition {part.Partition} ({e.Message})";
            }
        }

        return waitingFor;
    }

    /// <summary>Has a ring decided that voids what the node may have promised in lost rows, unless there is one.</summary>
    /// <returns>The node's ring.</returns>
    private async Task<Ring> RenewAsync(Ring ring, int store, CancellationToken cancellation)
    {
        disk.Lost[store].NoteRing(ring.Epoch);
        var lostIn = new Dictionary<int, long>();
        foreach (var range in disk.Lost[store].All)
        {
            foreach (var partition in LostPart.PartitionsOf(ring, range).Where(partition => LostPart.OthersOf(ring, partition, node.Self) is { IsEmpty: false }))
                lostIn[partition] = Math.Max(lostIn.GetValueOrDefault(partition), range.RingEpoch);
        }

        if (StrongOwners.Renewed(ring.Document, lostIn) is null) return ring;
        // With another number of partitions, each is another range. Then the next look begins with that ring.
        var partitions = ring.Document.Partitions.Length;
        await changes.ProposeAsync(next => next.Partitions.Length == partitions ? StrongOwners.Renewed(next, lostIn) : null, cancellation).ConfigureAwait(false);
        return node.Ring is { } renewed && renewed.Document.Partitions.Length == partitions
            ? renewed
            : throw new RepairException(new ReplicaRefusal(RefusalReason.StaleRing, "the number of partitions has changed"));
    }

    /// <summary>Has the strong keys of a part settled, and removes it from the list.</summary>
    /// <returns>The owner that is still waited for, for people; null if the part is removed or has no other owner.</returns>
    private async Task<string?> SettleAsync(Ring ring, int store, LostPart part, CancellationToken cancellation)
    {
        var renewedIn = ring.PartitionAt(part.Partition).ChangedInEpoch;
        if (ring.Conflicts.HasStrong && LostPart.OthersOf(ring, part.Partition, node.Self) is { } others)
        {
            if (others.IsEmpty) return null;
            // A recovery settles every key itself, and needs this node's vote to do so.
            if (!ring.PartitionAt(part.Partition).Survivors.IsEmpty) others = [];
            foreach (var other in others.Where(other => !_settled.Contains((store, part.Partition, renewedIn, other))))
            {
                if (await SettleAsync(ring, other, store, part, cancellation).ConfigureAwait(false) is { } refusal)
                    return $"partition {part.Partition} from {ring.NameOf(other)} ({refusal.Reason}: {refusal.Detail})";
                _settled.Add((store, part.Partition, renewedIn, other));
            }

            // From then on this node votes again, and must not do so under a ring that is void.
            if (renewedIn > disk.RingTaken.Epoch) return $"this node's stores to use ring {ring.Epoch}";
        }

        disk.Lost[store].Remove(part.From, part.Until);
        _settled.RemoveWhere(settled => settled.Store == store && settled.Partition == part.Partition);
        disk.Rebuild.Done();
        return null;
    }

    /// <summary>Has the strong keys settled that another owner holds.</summary>
    private async Task<ReplicaRefusal?> SettleAsync(Ring ring, ReplicaId other, int store, LostPart part, CancellationToken cancellation)
    {
        if (await WhyNotReadyAsync(ring, part.Partition, other, cancellation).ConfigureAwait(false) is { } notReady) return notReady;
        for (var from = part.From; ;)
        {
            var scan = new ReplicaScan(from, part.Until, PageRows, PageBytes) { TakesPartial = true, OmitsValues = true };
            var reply = await ask(other, scan, cancellation).ConfigureAwait(false);
            if (reply is not ReplicaRows page) return reply as ReplicaRefusal ?? new ReplicaRefusal(RefusalReason.NotComparable, $"the answer was a {reply.GetType().Name}");
            var keys = RegisterCodec.KeysIn(page.Rows.Where(row => RowKey.IsRecord(row.RowKey.Span)
                && StoreIndex.Of(RowKey.TokenOf(row.RowKey.Span), disk.Stores.Length) == store));
            if (keys.Count > 0) await settler.SettleAsync(keys, cancellation).ConfigureAwait(false);
            if (page.IsEnd || page.Rows.IsEmpty) return null;
            from = RowKey.After(page.Rows[^1].RowKey.Span);
        }
    }

    /// <summary>
    /// Null once the stores of another owner use the ring in which a partition last changed. Before that, something may still be agreed on with a vote that
    /// this node has forgotten, behind the rows that are read. The source of a move checks the same, so it is asked for a single row of one.
    /// </summary>
    private async Task<ReplicaRefusal?> WhyNotReadyAsync(Ring ring, int partition, ReplicaId other, CancellationToken cancellation)
    {
        var query = new TransferQuery(NodeExchange.RangeOf(node, ring, partition), default, LimitBytes: 1, ring.PartitionAt(partition).ChangedInEpoch);
        // An owner that has lost rows itself says so only under that ring.
        return await ask(other, query, cancellation).ConfigureAwait(false) is ReplicaRefusal { Reason: not RefusalReason.Rebuilding } refusal ? refusal : null;
    }
}
