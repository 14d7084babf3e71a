using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// Restores rows that this node's stores have lost: finds damaged ranges, drops them, and fetches their rows from all other owners. Plain code; it
/// sends requests through a function.
/// </summary>
/// <remarks>
/// <para>The steps have this order because the node may crash after any of them:</para>
/// <list type="number">
/// <item><b>Note</b> the range, durably. From then on the range is not read and no write is built on it (<see cref="ReplicaGate"/>), whatever
/// the engine returns, even after a restart.</item>
/// <item><b>Raise the dot epoch</b>: the lost rows may contain dots of the current epoch, and other nodes may know them.</item>
/// <item><b>Write again the rows that can still be read</b>, so that no acknowledged write is lost because a row beside it was damaged.</item>
/// <item><b>Drop</b> the range up to the sequence number that the store had before the previous step. That removes the damaged block and all older
/// rows below it. An older row would be a wrong answer, and a purged one would come back.</item>
/// <item><b>Fetch</b> each partition's part from <b>all</b> other owners, and merge it. Any of them may be the only other node with an acknowledged
/// write, so none is left out, and an absent one is waited for. An owner that has lost rows itself gives the rest.</item>
/// <item><b>Remove the note</b>, partition by partition.</item>
/// </list>
/// <para>In a ring with strong keys the note stays for these alone, until <see cref="StrongRebuild"/> has restored the node's votes on them.</para>
/// <para>Nothing is fetched for partitions that this node does not own. If a partition has no other owner, no node has its rows: a damaged
/// range then stays as it is, and a lost range stays lost.</para>
/// <para>Bounds: one page of a peer and <see cref="WritesAtOnce"/> writes at a time.</para>
/// </remarks>
/// <param name="node">This node.</param>
/// <param name="disk">Its data directory and stores.</param>
/// <param name="ask">Sends a request to this node's replica or another one.</param>
/// <param name="strong">Restores the votes on strong keys.</param>
/// <param name="pace">Limits the rate of fetched bytes.</param>
internal sealed class RangeRebuild(NodeContext node, NodeDisk disk, AskReplica ask, StrongRebuild strong, IRateLimiter pace)
{
    private const int WritesAtOnce = 64;
    private const int PageRows = 512;

    /// <summary>About the size of one frame on a lane.</summary>
    private const int PageBytes = 48 * 1024;

    /// <summary>The owners that have given all rows of a part. They are asked again after a restart of this node.</summary>
    private readonly Dictionary<(int Store, int Partition), HashSet<ReplicaId>> _given = [];

    /// <summary>The number of partitions for which <see cref="_given"/> is valid: with another number, each partition is another range.</summary>
    private int _partitions;

    /// <summary>Restores all rows that can be restored now. Throws only if it is cancelled.</summary>
    /// <returns>What the rest waits for, for people; null if no rows are lost, or if no other owner has them.</returns>
    public async Task<string?> RunAsync(CancellationToken cancellation)
    {
        if (node.Ring is not { } ring || !disk.Identity.IsConfirmed) return null;
        if (_partitions != ring.Document.Partitions.Length) _given.Clear();
        _partitions = ring.Document.Partitions.Length;
        string? waitingFor = null;
        for (var store = 0; store < disk.Stores.Length; store++)
        {
            if (!disk.Stores[store].State.AcceptsCommits) continue;
            try
            {
                NoteDamage(ring, store);
                foreach (var range in disk.Lost[store].All.Where(range => range.IsDamaged)) await DropAsync(store, range, cancellation).ConfigureAwait(false);
                foreach (var part in LostPart.Of(ring, disk.Lost[store].All.Where(range => range is { IsDamaged: false, IsFetched: false })))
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

    private void NoteDamage(Ring ring, int store)
    {
        foreach (var damaged in disk.Stores[store].DamagedRanges())
        {
            var range = new LostRange(damaged.From, damaged.Until, $"{damaged.File} is damaged at {damaged.Offset}: {damaged.What}", IsDamaged: true);
            if (disk.Lost[store].All.Any(known => known.IsDamaged && range.IsWithin(known)) || !HasOthers(ring, range)) continue;
            disk.Lost[store].Add(range);
            disk.Rebuild.NoteDamage(range.What);
            // The owners have not given the rows of this range yet.
            foreach (var part in _given.Keys.Where(part => part.Store == store).ToList()) _given.Remove(part);
        }
    }

    /// <summary>
    /// True if other owners have the rows of a range. If not, the damaged table must stay, because a person may still be able to read it.
    /// </summary>
    private bool HasOthers(Ring ring, LostRange range) => LostPart.PartitionsOf(ring, range).All(partition => LostPart.OthersOf(ring, partition, node.Self) is not { IsEmpty: true });

    private async Task DropAsync(int store, LostRange range, CancellationToken cancellation)
    {
        var engine = disk.Stores[store];
        disk.Directory.Epochs.Raise(store, TokenRange.All);
        var upTo = engine.SyncedSequence;
        foreach (var keys in engine.ReadableKeys(range.From, range.Until).Chunk(WritesAtOnce))
        {
            var replies = await Task.WhenAll(keys.Select(key => ask(node.Self, new RewriteRequest(key), cancellation))).ConfigureAwait(false);
            foreach (var reply in replies)
            {
                // A row that has become unreadable, or is not a record, is lost like the damaged ones. Any other failure repeats all steps later.
                if (reply is not ReplicaRefusal { Reason: RefusalReason.Unreadable }) Expect(reply);
            }
        }

        await engine.DropRangeAsync(range.From, range.Until, upTo).ConfigureAwait(false);
        disk.Lost[store].NoteDropped(range);
    }

    /// <summary>Fetches a part from the owners that have not given it yet.</summary>
    /// <returns>The owner that is still waited for, for people; null if the part is complete or has no other owner.</returns>
    private async Task<string?> FetchAsync(Ring ring, int store, LostPart part, CancellationToken cancellation)
    {
        if (!_given.TryGetValue((store, part.Partition), out var given)) _given.Add((store, part.Partition), given = []);
        string? waitingFor = null;
        if (LostPart.OthersOf(ring, part.Partition, node.Self) is { } others)
        {
            if (others.IsEmpty) return null;
            foreach (var other in others.Where(other => !given.Contains(other)))
            {
                if (await FetchFromAsync(other, store, part, cancellation).ConfigureAwait(false) is { } refusal)
                    waitingFor = $"partition {part.Partition} from {ring.NameOf(other)} ({refusal.Reason}: {refusal.Detail})";
                else given.Add(other);
            }
        }

        if (waitingFor is not null) return waitingFor;
        _given.Remove((store, part.Partition));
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
                // This node's own stores refuse rows that were read under an older number.
                PurgeNumber = disk.Directory.Purges.NumberOf(RowKey.TokenAt(from.Span)),
            };
            var reply = await ask(other, scan, cancellation).ConfigureAwait(false);
            if (reply is ReplicaRefusal refusal) return refusal;
            if (reply is not ReplicaRows page) return new ReplicaRefusal(RefusalReason.NotComparable, $"the answer was a {reply.GetType().Name}");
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
        foreach (var some in rows.Chunk(WritesAtOnce))
        {
            var replies = await Task.WhenAll(
                some.Select(row => ask(node.Self, new ReplicaStore(RowKey.KeyOf(row.RowKey), row.Record) { PurgeNumber = page.PurgeNumber }, cancellation)))
                .ConfigureAwait(false);
            foreach (var reply in replies)
            {
                // A promise may forbid to store the record of a strong key, which is settled later.
                if (reply is not ReplicaRefusal { Reason: RefusalReason.Changed }) Expect(reply);
            }
        }

        disk.Rebuild.Fetched(rows.Count, bytes);
        await pace.SpendAsync(bytes, cancellation).ConfigureAwait(false);
    }

    private static void Expect(ReplicaReply reply)
    {
        if (reply is not ReplicaStored) throw new RepairException(reply as ReplicaRefusal ?? new ReplicaRefusal(RefusalReason.Unreadable, $"the answer was a {reply.GetType().Name}"));
    }
}
