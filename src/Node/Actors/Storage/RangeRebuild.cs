using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// Rebuilds rows that this node's stores have lost: it finds corrupt ranges, drops them, and fetches their rows from all other owners.
/// </summary>
/// <remarks>
/// <para>The node may crash after any step, so the order matters:</para>
/// <list type="number">
/// <item><b>Mark</b> the range as lost, durably. From then on, even after a restart, no read or write uses the range, whatever the engine
/// returns (<see cref="ReplicaGate"/>).</item>
/// <item><b>Raise the dot epoch</b>: the lost rows may contain dots of the current epoch that other nodes have seen.</item>
/// <item><b>Rewrite the readable rows</b>, so that no acknowledged write is lost because a neighboring row was corrupt.</item>
/// <item><b>Drop</b> the range up to the store's sequence number from before the rewrite. This removes the corrupt block and all older rows
/// beneath it, which would otherwise return stale values or resurrect purged keys.</item>
/// <item><b>Fetch</b> each partition's part from <b>all</b> other owners, and merge it. Any of them may hold the only other copy of an
/// acknowledged write, so the rebuild waits for owners that are down. An owner that has itself lost rows sends the rest.</item>
/// <item><b>Remove the mark</b>, one partition at a time.</item>
/// </list>
/// <para>In a ring with strong keys, the mark still applies to those keys until <see cref="StrongRebuild"/> has restored the node's votes
/// on them.</para>
/// <para>Nothing is fetched for partitions that this node does not own. If a partition has no other owner, no other node has its rows, so a
/// corrupt range is left untouched and a lost range stays lost.</para>
/// <para>Bounds: one page from a peer and <see cref="ConcurrentWrites"/> writes at a time.</para>
/// </remarks>
/// <param name="node">This node.</param>
/// <param name="disk">Its data directory and stores.</param>
/// <param name="send">Sends a request to the local replica or a remote one.</param>
/// <param name="strong">Restores the votes on strong keys.</param>
/// <param name="rateLimiter">Limits the rate of fetched bytes.</param>
internal sealed class RangeRebuild(NodeContext node, NodeDisk disk, SendToReplica send, StrongRebuild strong, IRateLimiter rateLimiter)
{
    private const int ConcurrentWrites = 64;
    private const int PageRows = 512;

    /// <summary>About the size of one frame on a lane.</summary>
    private const int PageBytes = 48 * 1024;

    /// <summary>The owners that have sent all rows of each part. Not persisted, so they are queried again after a restart.</summary>
    private readonly Dictionary<(int Store, int Partition), HashSet<ReplicaId>> _fetchedFrom = [];

    /// <summary>The partition count for which <see cref="_fetchedFrom"/> is valid. A different count changes every range.</summary>
    private int _partitions;

    /// <summary>Rebuilds all rows that can be rebuilt now. Throws only if canceled.</summary>
    /// <returns>A description of what the remaining work is waiting for; null if no rows are lost or no other owner has them.</returns>
    public async Task<string?> RunAsync(CancellationToken cancellation)
    {
        if (node.Ring is not { } ring || !disk.Identity.IsConfirmed) return null;
        if (_partitions != ring.Document.Partitions.Length) _fetchedFrom.Clear();
        _partitions = ring.Document.Partitions.Length;
        string? waitingFor = null;
        for (var store = 0; store < disk.Stores.Length; store++)
        {
            if (!disk.Stores[store].State.AcceptsCommits) continue;
            try
            {
                MarkCorruptRanges(ring, store);
                foreach (var range in disk.Lost[store].All.Where(range => range.IsDamaged))
                    await DropAsync(store, range, cancellation).ConfigureAwait(false);
                var dropped = disk.Lost[store].All.Where(range => range is { IsDamaged: false, IsFetched: false });
                foreach (var part in LostPart.Of(ring, dropped))
                    waitingFor = await FetchAsync(ring, store, part, cancellation).ConfigureAwait(false) ?? waitingFor;
                waitingFor = await strong.RunAsync(ring, store, cancellation).ConfigureAwait(false) ?? waitingFor;
            }
            catch (Exception e) when (e is RepairException or RingChangeException)
            {
                waitingFor = e.Message;
            }
            catch (Exception e) when (e is IOException or StorageException)
            {
                waitingFor = $"the disk: {e.Message}";
            }
        }

        return waitingFor;
    }

    private void MarkCorruptRanges(Ring ring, int store)
    {
        foreach (var damaged in disk.Stores[store].DamagedRanges())
        {
            var description = $"{damaged.File} is corrupt at offset {damaged.Offset}: {damaged.What}";
            var range = new LostRange(damaged.From, damaged.Until, description, IsDamaged: true);
            if (disk.Lost[store].All.Any(known => known.IsDamaged && range.IsWithin(known)) || !HasOthers(ring, range)) continue;
            disk.Lost[store].Add(range);
            disk.Rebuild.NoteDamage(range.What);
            // The owners have not sent this range's rows yet.
            foreach (var part in _fetchedFrom.Keys.Where(part => part.Store == store).ToList()) _fetchedFrom.Remove(part);
        }
    }

    /// <summary>True if other owners have a range's rows. If not, the corrupt SSTable must be kept for manual recovery.</summary>
    private bool HasOthers(Ring ring, LostRange range) =>
        LostPart.PartitionsOf(ring, range).All(partition => LostPart.OthersOf(ring, partition, node.Self) is not { IsEmpty: true });

    private async Task DropAsync(int store, LostRange range, CancellationToken cancellation)
    {
        var engine = disk.Stores[store];
        disk.Directory.Epochs.Raise(store, TokenRange.All);
        var upTo = engine.SyncedSequence;
        foreach (var keys in engine.ReadableKeys(range.From, range.Until).Chunk(ConcurrentWrites))
        {
            var replies = await Task.WhenAll(keys.Select(key => send(node.Self, new RewriteRequest(key), cancellation)))
                .ConfigureAwait(false);
            foreach (var reply in replies)
            {
                // A row that has become unreadable, or is not a record, is lost too. Any other failure retries all steps later.
                if (reply is not ReplicaRefusal { Reason: RefusalReason.Unreadable }) Expect(reply);
            }
        }

        await engine.DropRangeAsync(range.From, range.Until, upTo).ConfigureAwait(false);
        disk.Lost[store].NoteDropped(range);
    }

    /// <summary>Fetches a part from the owners that have not sent it yet.</summary>
    /// <returns>A description of an owner that is still pending; null if the part is complete or has no other owner.</returns>
    private async Task<string?> FetchAsync(Ring ring, int store, LostPart part, CancellationToken cancellation)
    {
        if (!_fetchedFrom.TryGetValue((store, part.Partition), out var fetchedFrom))
            _fetchedFrom.Add((store, part.Partition), fetchedFrom = []);
        string? waitingFor = null;
        if (LostPart.OthersOf(ring, part.Partition, node.Self) is { } others)
        {
            if (others.IsEmpty) return null;
            foreach (var other in others.Where(other => !fetchedFrom.Contains(other)))
            {
                if (await FetchFromAsync(other, store, part, cancellation).ConfigureAwait(false) is { } refusal)
                    waitingFor = $"partition {part.Partition} from {ring.NameOf(other)} ({refusal.Reason}: {refusal.Detail})";
                else fetchedFrom.Add(other);
            }
        }

        if (waitingFor is not null) return waitingFor;
        _fetchedFrom.Remove((store, part.Partition));
        if (ring.Conflicts.HasStrong)
        {
            disk.Lost[store].NoteFetched(part.From, part.Until);
            return null;
        }

        disk.Lost[store].Remove(part.From, part.Until);
        disk.Rebuild.Done();
        return null;
    }

    private async Task<ReplicaRefusal?> FetchFromAsync(ReplicaId other, int store, LostPart part, CancellationToken cancellation)
    {
        var from = part.From;
        while (true)
        {
            var scan = new ReplicaScan(from, part.Until, PageRows, PageBytes)
            {
                TakesPartial = true,
                // The local stores reject rows that were read under an older purge number.
                PurgeNumber = disk.Directory.Purges.NumberOf(RowKey.TokenAt(from.Span)),
            };
            var reply = await send(other, scan, cancellation).ConfigureAwait(false);
            if (reply is ReplicaRefusal refusal) return refusal;
            if (reply is not ReplicaRows page)
                return new ReplicaRefusal(RefusalReason.NotComparable, $"unexpected response {reply.GetType().Name}");
            disk.Directory.Purges.Adopt(RowKey.TokenAt(from.Span), page.PurgeNumber);
            await StoreAsync(store, page, cancellation).ConfigureAwait(false);
            if (page.IsEnd || page.Rows.IsEmpty) return null;
            from = RowKey.After(page.Rows[^1].RowKey.Span);
        }
    }

    private async Task StoreAsync(int store, ReplicaRows page, CancellationToken cancellation)
    {
        var bytes = page.Rows.Sum(row => (long)row.RowKey.Length + row.Record.Length);
        var rows = page.Rows.Where(row => RowKey.IsRecord(row.RowKey.Span)
            && StoreIndex.Of(RowKey.TokenOf(row.RowKey.Span), disk.Stores.Length) == store).ToList();
        foreach (var chunk in rows.Chunk(ConcurrentWrites))
        {
            var writes = chunk.Select(row => new ReplicaStore(RowKey.KeyOf(row.RowKey), row.Record) { PurgeNumber = page.PurgeNumber });
            var replies = await Task.WhenAll(writes.Select(write => send(node.Self, write, cancellation))).ConfigureAwait(false);
            foreach (var reply in replies)
            {
                // A promise may prevent storing a strong key's record. That key is settled later.
                if (reply is not ReplicaRefusal { Reason: RefusalReason.Changed }) Expect(reply);
            }
        }

        disk.Rebuild.Fetched(rows.Count, bytes);
        await rateLimiter.SpendAsync(bytes, cancellation).ConfigureAwait(false);
    }

    private static void Expect(ReplicaReply reply)
    {
        if (reply is ReplicaStored) return;
        throw new RepairException(
            reply as ReplicaRefusal ?? new ReplicaRefusal(RefusalReason.Unreadable, $"unexpected response {reply.GetType().Name}"));
    }
}
