using System.Collections.Concurrent;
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
/// acknowledged write, so the rebuild waits for owners that are down, except as <see cref="CopySources.CanSkip"/> allows. An owner that has
/// itself lost rows sends the rest. A whole partition is streamed from one owner, and compared with the Merkle trees of the others.</item>
/// <item><b>Remove the mark</b>, one partition at a time.</item>
/// </list>
/// <para>In a ring with strong keys, the mark still applies to those keys until <see cref="StrongRebuild"/> has restored the node's votes
/// on them.</para>
/// <para>Nothing is fetched for partitions that this node does not own. If a partition has no other owner, no other node has its rows, so a
/// corrupt range is left untouched and a lost range stays lost.</para>
/// <para>Bounds: <c>akkakv.transfer.parallel</c> streams, or <see cref="ConcurrentWrites"/> rewrites, at a time.</para>
/// </remarks>
/// <param name="node">This node.</param>
/// <param name="disk">Its data directory and stores.</param>
/// <param name="send">Sends a request to the local replica.</param>
/// <param name="strong">Restores the votes on strong keys.</param>
/// <param name="copy">Copies records from another owner.</param>
internal sealed class RangeRebuild(NodeContext node, NodeDisk disk, SendToReplica send, StrongRebuild strong, RangeCopy copy)
{
    private const int ConcurrentWrites = 64;

    /// <summary>The progress of each unfinished part. Not persisted, so these parts start over after a restart.</summary>
    private readonly ConcurrentDictionary<(int Store, int Partition), PartProgress> _progress = [];

    /// <summary>The partition count for which <see cref="_progress"/> is valid. A different count changes every range.</summary>
    private int _partitions;

    /// <summary>Rebuilds all rows that can be rebuilt now. Throws only if canceled.</summary>
    /// <returns>A description of what the remaining work is waiting for; null if no rows are lost or no other owner has them.</returns>
    public async Task<string?> RunAsync(CancellationToken cancellation)
    {
        if (node.Ring is not { } ring || !disk.Identity.IsConfirmed) return null;
        if (_partitions != ring.Document.Partitions.Length) _progress.Clear();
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
                waitingFor = await FetchAsync(ring, store, LostPart.Of(ring, dropped), cancellation).ConfigureAwait(false) ?? waitingFor;
                waitingFor = await strong.RunAsync(ring, store, cancellation).ConfigureAwait(false) ?? waitingFor;
            }
            catch (Exception e) when (e is RefusalException or RingChangeException)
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
            foreach (var part in _progress.Keys.Where(part => part.Store == store)) _progress.TryRemove(part, out _);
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
        // No other owner has this node's change log, so watchers must learn that it has a gap.
        if (ChangeRows.Overlap(range.From.Span, range.Until.Span))
            await disk.Changes.DiscardAsync().WaitAsync(cancellation).ConfigureAwait(false);
        var readable = engine.ReadableKeys(range.From, range.Until).Where(key => !ChangeRows.Contains(key.Span));
        foreach (var keys in readable.Chunk(ConcurrentWrites))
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

    /// <summary>Fetches parts, several partitions at a time.</summary>
    /// <returns>A description of what the last unfinished partition is waiting for; null if there is none.</returns>
    private async Task<string?> FetchAsync(Ring ring, int store, IEnumerable<LostPart> parts, CancellationToken cancellation)
    {
        var waitingFor = new ConcurrentDictionary<int, string>();
        var options = new ParallelOptions { MaxDegreeOfParallelism = node.Settings.Transfers.Parallel, CancellationToken = cancellation };
        await Parallel.ForEachAsync(parts.GroupBy(part => part.Partition), options, async (partition, token) =>
        {
            foreach (var part in partition)
            {
                if (await FetchAsync(ring, store, part, token).ConfigureAwait(false) is not { } pending) continue;
                // Only one part of a partition can have progress, so the others wait.
                waitingFor[part.Partition] = pending;
                break;
            }
        }).ConfigureAwait(false);
        return waitingFor.IsEmpty ? null : waitingFor.MaxBy(pending => pending.Key).Value;
    }

    /// <summary>Fetches a part from the owners that have not sent it yet.</summary>
    /// <returns>A description of an owner that is still pending; null if the part is complete or has no other owner.</returns>
    private async Task<string?> FetchAsync(Ring ring, int store, LostPart part, CancellationToken cancellation)
    {
        if (!_progress.TryGetValue((store, part.Partition), out var progress) || !progress.IsOf(part))
            _progress[(store, part.Partition)] = progress = new PartProgress(part);
        if (LostPart.OthersOf(ring, part.Partition, node.Self) is { } others)
        {
            if (others.IsEmpty) return null;
            var sources = CopySources.Ordered(ring, part.Partition, node.Self, others);
            if (await FetchFromAllAsync(ring, sources, store, progress, cancellation).ConfigureAwait(false) is { } pending) return pending;
        }

        _progress.TryRemove((store, part.Partition), out _);
        if (ring.Conflicts.HasStrong)
        {
            disk.Lost[store].NoteFetched(part.From, part.Until);
            return null;
        }

        disk.Lost[store].Remove(part.From, part.Until);
        disk.Rebuild.Done();
        return null;
    }

    /// <returns>A description of an owner whose rows are still needed; null if there is none.</returns>
    private async Task<string?> FetchFromAllAsync(
        Ring ring, List<ReplicaId> sources, int store, PartProgress progress, CancellationToken cancellation)
    {
        var partition = progress.Part.Partition;
        string? waitingFor = null;
        List<ReplicaId> unreachable = [];
        foreach (var other in sources.Where(other => !progress.Done.Contains(other)))
        {
            try
            {
                await CheckIntactAsync(ring, other, progress, cancellation).ConfigureAwait(false);
                await FetchFromAsync(ring, other, store, progress, cancellation).ConfigureAwait(false);
                await CheckIntactAsync(ring, other, progress, cancellation).ConfigureAwait(false);
                progress.Done.Add(other);
            }
            catch (RefusalException e)
            {
                waitingFor = $"partition {partition} from {ring.NameOf(other)} ({e.Message})";
                if (e.Refusal.Reason == RefusalReason.Unreachable) unreachable.Add(other);
            }
        }

        var hasAllOthers = progress.AreSourcesIntact && sources.Except(unreachable).All(progress.Done.Contains);
        return hasAllOthers && CopySources.CanSkip(ring, partition, node.Self, unreachable) ? null : waitingFor;
    }

    /// <summary>Notes whether a source has lost rows too, which only another data center may then have.</summary>
    private async Task CheckIntactAsync(Ring ring, ReplicaId other, PartProgress progress, CancellationToken cancellation)
    {
        if (ring.Document.DataCenters.IsEmpty)
        {
            progress.AreSourcesIntact = false;
            return;
        }

        var partition = progress.Part.Partition;
        var range = NodeExchange.RangeOf(node, ring, partition);
        var query = new TransferQuery(range, default, LimitBytes: 1, ring.PartitionAt(partition).ChangedInEpoch);
        if (await send(other, query, cancellation).ConfigureAwait(false) is not ReplicaRefusal refusal) return;
        if (refusal.Reason is not (RefusalReason.Rebuilding or RefusalReason.Unreadable)) throw new RefusalException(refusal);
        progress.AreSourcesIntact = false;
    }

    private async Task FetchFromAsync(Ring ring, ReplicaId other, int store, PartProgress progress, CancellationToken cancellation)
    {
        var (part, after) = (progress.Part, progress.Cursors.GetValueOrDefault(other));
        var partition = NodeExchange.RangeOf(node, ring, part.Partition);
        // An exchange covers the whole partition in all stores. It is slower than a stream if many rows are missing.
        var isCompared = progress.Done.Count > 0 && after.IsEmpty && part.IsWhole(ring)
            && disk.Lost.Count(lost => lost.Overlaps(part.From.Span, part.Until.Span, isStrong: false)) == 1
            && await copy.TryExchangeAsync(other, partition, cancellation).ConfigureAwait(false);
        if (isCompared) return;
        var request = new RowStreamRequest(partition) { From = part.From, Until = part.Until, After = after, Work = WorkClass.Recovery };
        await copy.StreamAsync(other, request, store, isArrival: false, OnCommitted, cancellation).ConfigureAwait(false);

        // A promise may have prevented storing a strong key's record. StrongRebuild settles those keys later.
        Task OnCommitted(LoadedChunk chunk, bool isLast)
        {
            if (chunk.Rejection is { } rejection) throw new RefusalException(rejection);
            progress.Cursors[other] = chunk.LastRowKey.ToArray();
            disk.Rebuild.AddRows(chunk.Rows);
            return Task.CompletedTask;
        }
    }

    private static void Expect(ReplicaReply reply)
    {
        if (reply is ReplicaStored) return;
        throw new RefusalException(
            reply as ReplicaRefusal ?? new ReplicaRefusal(RefusalReason.Unreadable, $"unexpected response {reply.GetType().Name}"));
    }

    private sealed class PartProgress(LostPart part)
    {
        public LostPart Part => part;

        /// <summary>The owners that have sent all of their rows.</summary>
        public HashSet<ReplicaId> Done { get; } = [];

        /// <summary>True while every source is known to have held all of its rows when it was read.</summary>
        public bool AreSourcesIntact { get; set; } = true;

        /// <summary>The last durable row key from each owner.</summary>
        public Dictionary<ReplicaId, ReadOnlyMemory<byte>> Cursors { get; } = [];

        public bool IsOf(LostPart other) =>
            part.From.Span.SequenceEqual(other.From.Span) && part.Until.Span.SequenceEqual(other.Until.Span);
    }
}
