using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Delivers the rows of a backup to the node that owns them, which may be this one.</summary>
internal interface IRestoreSender
{
    /// <summary>Completes once the rows are durable on the owner, and no longer uses their memory even if it fails.</summary>
    /// <exception cref="RefusalException">The owner is unreachable or rejected the rows.</exception>
    Task SendAsync(ReplicaId owner, RestoreLoad load, IReadOnlyList<ReplicaRows> frames, CancellationToken cancellation);
}

/// <summary>Runs <see cref="RestoredHead.Install"/> in a transaction. Returns null if it has succeeded.</summary>
internal delegate Task<RequestFailure?> InstallHead(Put head, bool overwrite, CancellationToken cancellation);

/// <summary>Writes a chunk of a restore to the cluster. Thread-safe.</summary>
/// <remarks>
/// Bulk loads leave no hints, so every owner must store its rows. A chunk is not atomic, but writing it again is harmless: owners skip the
/// keys that they have restored already, strong keys recognize the restore's write ID, and a head that has pages is written once.
/// </remarks>
/// <param name="sender">Reaches the owners.</param>
/// <param name="purges">This node's purge numbers.</param>
/// <param name="ask">Sends a client request to this node's router.</param>
/// <param name="installHead">Writes the head of a collection that has pages.</param>
/// <param name="shape">The Merkle tree leaves, by which nodes refer to a partition.</param>
internal sealed class ChunkWriter(
    IRestoreSender sender, PurgeTable purges, Func<IProtocolMessage, Task<ClientReply>> ask, InstallHead installHead, LeafShape shape)
{
    /// <summary>A chunk spans many partitions only if each has few rows, whose load mostly waits for syncs.</summary>
    private const int ConcurrentPartitions = 4;

    /// <summary>Enough writes to share their syncs, but well below the lowest limit of admission control.</summary>
    private const int ConcurrentStrongWrites = 64;

    /// <summary>Ten times the clock offset that nodes tolerate.</summary>
    private const long ClockMarginMilliseconds = 10_000;

    /// <summary>Sends a load without rows to each owner, which checks its stream connection and its free space.</summary>
    /// <exception cref="RestoreException">An owner would reject a chunk.</exception>
    public Task ProbeAsync(Ring ring, CancellationToken cancellation)
    {
        var partitions = ring.Document.Partitions.Length;
        return Task.WhenAll(Enumerable.Range(0, partitions)
            .SelectMany(partition => ring.OwnersOf(partition).Select(owner => (owner.ReplicaId, Partition: partition)))
            .DistinctBy(owner => owner.ReplicaId)
            .Select(owner => SendAsync(owner.ReplicaId, owner.Partition)));

        async Task SendAsync(ReplicaId owner, int partition)
        {
            var load = new RestoreLoad(RestoreId: 1, new(shape.RepairRangeOf(partition, partitions))
            {
                From = RowKey.First(ring.StartOf(partition)),
                Until = RowKey.EndOf(ring.StartOf(partition)),
                FenceEpoch = ring.Epoch,
            });
            try
            {
                await sender.SendAsync(owner, load, [new ReplicaRows([], IsEnd: true)], cancellation).ConfigureAwait(false);
            }
            catch (RefusalException e)
            {
                // A ring that is still spreading only delays a chunk.
                if (e.Refusal.Reason != RefusalReason.StaleRing)
                    throw RestoreException.Unavailable($"{ring.NameOf(owner)} cannot store restored keys: {e.Refusal.Detail}.");
            }
        }
    }

    /// <summary>Completes once all keys of the chunk are durable.</summary>
    /// <exception cref="RestoreException">Some keys may not be stored.</exception>
    public async Task WriteAsync(RestoreChunk chunk, RestoreState restore, Ring ring, CancellationToken cancellation)
    {
        await Parallel.ForEachAsync(
            chunk.Partitions,
            new ParallelOptions { MaxDegreeOfParallelism = ConcurrentPartitions, CancellationToken = cancellation },
            (part, token) => new ValueTask(LoadAsync(part.Partition, part.Rows, restore, ring, token))).ConfigureAwait(false);
        await Parallel.ForEachAsync(
            chunk.StrongWrites,
            new ParallelOptions { MaxDegreeOfParallelism = ConcurrentStrongWrites, CancellationToken = cancellation },
            (put, token) => PutAsync(put, restore, token)).ConfigureAwait(false);
    }

    private Task LoadAsync(int partition, List<ReplicaRow> rows, RestoreState restore, Ring ring, CancellationToken cancellation)
    {
        var (tokens, leaves) = (ring.RangeOf(partition), shape.RangeOf(partition, ring.Document.Partitions.Length));
        var load = new RestoreLoad(restore.Id, new(shape.RepairRangeOf(leaves))
        {
            From = RowKey.First(RowKey.TokenOf(rows[0].RowKey.Span)),
            Until = RowKey.EndOf(RowKey.TokenOf(rows[^1].RowKey.Span)),
            FenceEpoch = ring.Epoch,
            // A delayed load must not bring back a key that was restored, deleted and purged in the meantime.
            PurgeNumber = purges.Of(tokens).Number,
        })
        {
            KeepsValues = !restore.Overwrite,
        };
        var frames = FramesOf(restore.Overwrite ? rows : rows.ConvertAll(row => Backdated(row, restore, ring)));
        return Task.WhenAll(ring.WriteOwnerIdsOf(partition).Where(owner => ring.MemberOf(owner) is not null).Select(SendAsync));

        async Task SendAsync(ReplicaId owner)
        {
            try
            {
                await sender.SendAsync(owner, load, frames, cancellation).ConfigureAwait(false);
            }
            catch (RefusalException e)
            {
                if (e.Refusal.Reason == RefusalReason.StalePurge) purges.Adopt(tokens, e.Refusal.PurgeNumber);
                throw RestoreException.Unavailable($"{ring.NameOf(owner)} did not store partition {partition}: {e.Refusal.Detail}.");
            }
        }
    }

    private async ValueTask PutAsync(Put put, RestoreState restore, CancellationToken cancellation)
    {
        put = RestoredCollections.WithNewId(put, restore.Id);
        if (CollectionHead.IdOf(put.Value, put.ContentType) != Guid.Empty)
        {
            if (await installHead(put, restore.Overwrite, cancellation).ConfigureAwait(false) is { } refusal)
                throw RestoreException.Of("A Redis collection was not restored", refusal);
            return;
        }

        // The condition fails if the key is already restored, or if a client has written it since it was compared with the backup.
        if (!restore.Overwrite || CollectionKeys.Contains(put.Key.Span))
            put = put with { Condition = new WriteCondition(WriteConditionKind.DoesNotExist) };
        var reply = await ask(put with { WriteId = restore.WriteId }).ConfigureAwait(false);
        // The key has seen later write IDs, and no longer knows whether it has seen this one. The router then assigns a new ID.
        if (reply is StaleWrite) reply = await ask(put).ConfigureAwait(false);
        if (reply is RequestFailure failure and not PreconditionFailed) throw RestoreException.Of("A strong key was not restored", failure);
    }

    /// <summary>If the source cluster's clock was ahead, its timestamp would hide a client's concurrent write.</summary>
    private static ReplicaRow Backdated(ReplicaRow row, RestoreState restore, Ring ring)
    {
        if (ring.Conflicts.Of(RowKey.KeyOf(row.RowKey).Span) != ConflictPolicy.LastWriteWins) return row;
        var latest = HybridTimestamp.Of(restore.StartedAt.ToUnixTimeMilliseconds() - ClockMarginMilliseconds);
        return new ReplicaRow(row.RowKey, RestoredRecord.Backdated(row.Record, latest));
    }

    private static List<ReplicaRows> FramesOf(List<ReplicaRow> rows)
    {
        var (frames, frame, bytes) = (new List<ReplicaRows>(), ImmutableArray.CreateBuilder<ReplicaRow>(), 0);
        for (var i = 0; i < rows.Count; i++)
        {
            frame.Add(rows[i]);
            bytes += rows[i].RowKey.Length + rows[i].Record.Length;
            var isEnd = i == rows.Count - 1;
            if (!isEnd && bytes < RowStreamRequest.MaximumFrameBytes) continue;
            frames.Add(new ReplicaRows(frame.DrainToImmutable(), isEnd));
            bytes = 0;
        }

        return frames;
    }
}
