using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Restores this node's votes on strong keys after <see cref="RangeRebuild"/> has fetched its lost rows. The node's promises were lost with
/// those rows, so its vote could otherwise let an old proposal succeed.
/// </summary>
/// <remarks>
/// <code>
/// Renew    decide a ring that marks the partitions as changed, which invalidates all older proposals
/// Settle   the other owners agree on each strong key that any of them holds; needs a majority of all owners without this node
/// Remove   take the range off the lost list, so that the node votes again
/// </code>
/// <para>Bound: one page from a peer at a time.</para>
/// </remarks>
/// <param name="node">This node.</param>
/// <param name="disk">Its data directory and stores.</param>
/// <param name="send">Sends a request to another replica.</param>
/// <param name="settler">Settles strong keys.</param>
/// <param name="changes">Proposes rings.</param>
internal sealed class StrongRebuild(NodeContext node, NodeDisk disk, SendToReplica send, IRegisterSettler settler, RingChanges changes)
{
    private const int PageRows = 512;
    private const int PageBytes = 48 * 1024;

    /// <summary>The owners whose keys are settled, for each part of a store and the ring that invalidated its promises.</summary>
    private readonly HashSet<(int Store, int Partition, long RingEpoch, ReplicaId Owner)> _settled = [];

    /// <summary>Restores as many of a store's votes as is possible now.</summary>
    /// <returns>A description of what the remaining work is waiting for; null if it is not waiting.</returns>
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
                waitingFor =
                    $"a majority of the owners, excluding this node, to settle the strong keys of partition {part.Partition} ({e.Message})";
            }
        }

        return waitingFor;
    }

    /// <summary>Proposes a ring that invalidates any promises in the lost rows, unless the current ring already does.</summary>
    /// <returns>The node's ring.</returns>
    private async Task<Ring> RenewAsync(Ring ring, int store, CancellationToken cancellation)
    {
        disk.Lost[store].NoteRing(ring.Epoch);
        var lostIn = new Dictionary<int, long>();
        foreach (var range in disk.Lost[store].All)
        {
            foreach (var partition in LostPart.PartitionsOf(ring, range))
            {
                if (LostPart.OthersOf(ring, partition, node.Self) is { IsEmpty: false })
                    lostIn[partition] = Math.Max(lostIn.GetValueOrDefault(partition), range.RingEpoch);
            }
        }

        if (StrongOwners.Renewed(ring.Document, lostIn) is null) return ring;
        // A different partition count changes every partition's range. The next check then starts over with that ring.
        var partitions = ring.Document.Partitions.Length;
        await changes.ProposeAsync(next => next.Partitions.Length == partitions ? StrongOwners.Renewed(next, lostIn) : null, cancellation)
            .ConfigureAwait(false);
        return node.Ring is { } renewed && renewed.Document.Partitions.Length == partitions
            ? renewed
            : throw new RefusalException(new ReplicaRefusal(RefusalReason.StaleRing, "the number of partitions has changed"));
    }

    /// <summary>Settles a part's strong keys and removes it from the lost list.</summary>
    /// <returns>A description of what is still pending; null if the part is removed or has no other owner.</returns>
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

            // The node votes again after this, and must not do so under an invalidated ring.
            if (renewedIn > disk.AppliedRing.Epoch) return $"this node's stores to apply ring epoch {ring.Epoch}";
        }

        disk.Lost[store].Remove(part.From, part.Until);
        _settled.RemoveWhere(settled => settled.Store == store && settled.Partition == part.Partition);
        disk.Rebuild.Done();
        return null;
    }

    /// <summary>Settles the strong keys that another owner holds.</summary>
    private async Task<ReplicaRefusal?> SettleAsync(Ring ring, ReplicaId other, int store, LostPart part, CancellationToken cancellation)
    {
        if (await WhyNotReadyAsync(ring, part.Partition, other, cancellation).ConfigureAwait(false) is { } notReady) return notReady;
        for (var from = part.From; ;)
        {
            var scan = new ReplicaScan(from, part.Until, PageRows, PageBytes) { TakesPartial = true, OmitsValues = true };
            var reply = await send(other, scan, cancellation).ConfigureAwait(false);
            if (reply is not ReplicaRows page)
            {
                return reply as ReplicaRefusal
                    ?? new ReplicaRefusal(RefusalReason.NotComparable, $"unexpected response {reply.GetType().Name}");
            }

            var keys = RegisterCodec.KeysIn(page.Rows.Where(row => RowKey.IsRecord(row.RowKey.Span)
                && StoreIndex.Of(RowKey.TokenOf(row.RowKey.Span), disk.Stores.Length) == store));
            if (keys.Count > 0) await settler.SettleAsync(keys, cancellation).ConfigureAwait(false);
            if (page.IsEnd || page.Rows.IsEmpty) return null;
            from = RowKey.After(page.Rows[^1].RowKey.Span);
        }
    }

    /// <summary>
    /// Returns null once another owner's stores use the ring in which the partition last changed. Until then, a proposal could still
    /// succeed with a vote that this node has forgotten, after its row has been scanned. The source of a partition move makes the same
    /// check, so this sends a transfer query for a single row.
    /// </summary>
    private async Task<ReplicaRefusal?> WhyNotReadyAsync(Ring ring, int partition, ReplicaId other, CancellationToken cancellation)
    {
        var range = NodeExchange.RangeOf(node, ring, partition);
        var query = new TransferQuery(range, default, LimitBytes: 1, ring.PartitionAt(partition).ChangedInEpoch);
        var reply = await send(other, query, cancellation).ConfigureAwait(false);
        // An owner reports that it is rebuilding only after it has passed the ring check.
        return reply is ReplicaRefusal { Reason: not RefusalReason.Rebuilding } refusal ? refusal : null;
    }
}
