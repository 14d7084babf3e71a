using System.Collections.Concurrent;
using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Delivers the rows of a backup to the node that owns them, which may be this one.</summary>
internal interface IRestoreSender : IRowSource
{
    /// <summary>Completes once the rows are durable on the owner, and no longer uses their memory even if it fails.</summary>
    /// <exception cref="RefusalException">The owner is unreachable or rejected the rows.</exception>
    Task SendAsync(ReplicaId owner, RestoreLoad load, IReadOnlyList<ReplicaRows> frames, CancellationToken cancellation);
}

/// <summary>Writes a chunk of a restore to the cluster. Thread-safe.</summary>
/// <remarks>
/// Every owner that is up must store its rows, and the others get a range hint. A chunk is not atomic, but writing it again is harmless:
/// owners skip the keys that they have restored already, and so does the <see cref="StrongKeyWriter"/>.
/// </remarks>
/// <param name="sender">Reaches the owners.</param>
/// <param name="owners">Tells which owners are up, and stores the hints for the others.</param>
/// <param name="strongWriter">Writes the strong keys.</param>
/// <param name="shape">The Merkle tree leaves, by which nodes refer to a partition.</param>
internal sealed class ChunkWriter(IRestoreSender sender, RestoreOwners owners, StrongKeyWriter strongWriter, LeafShape shape)
{
    /// <summary>A chunk spans many partitions only if each has few rows, whose load mostly waits for syncs.</summary>
    private const int ConcurrentPartitions = 4;

    /// <summary>Ten times the clock offset that nodes tolerate.</summary>
    private const long ClockMarginMilliseconds = 10_000;

    /// <summary>Sends a load without rows to each owner that is up, which checks its stream connection and its free space.</summary>
    /// <exception cref="RestoreException">An owner would reject a chunk.</exception>
    public Task ProbeAsync(Ring ring, CancellationToken cancellation)
    {
        var partitions = ring.Document.Partitions.Length;
        return Task.WhenAll(Enumerable.Range(0, partitions)
            .SelectMany(partition => ring.OwnersOf(partition).Select(owner => (owner.ReplicaId, Partition: partition)))
            .DistinctBy(owner => owner.ReplicaId)
            .Where(owner => owners.IsUp(owner.ReplicaId))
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

    /// <summary>The highest purge number among the owners of each partition that the chunk loads. Other nodes may not know it.</summary>
    /// <exception cref="RestoreException">Too many owners are down, or one that is up has not responded.</exception>
    public async Task<IReadOnlyDictionary<int, ulong>> ReadPurgeNumbersAsync(RestoreChunk chunk, Ring ring, CancellationToken cancellation)
    {
        var numbers = new ConcurrentDictionary<int, ulong>();
        await Parallel.ForEachAsync(
            chunk.Partitions.Select(part => part.Partition),
            new ParallelOptions { MaxDegreeOfParallelism = ConcurrentPartitions, CancellationToken = cancellation },
            async (partition, token) =>
            {
                var reads = owners.Of(ring, partition).Up.Intersect(ring.OwnerIdsOf(partition))
                    .Select(owner => ReadPurgeNumberAsync(owner, partition, ring, token));
                numbers[partition] = (await Task.WhenAll(reads).ConfigureAwait(false)).DefaultIfEmpty().Max();
            }).ConfigureAwait(false);
        return numbers;
    }

    /// <summary>Completes once all keys of the chunk are durable, and returns the owners that have got a hint instead.</summary>
    /// <param name="chunk">The rows.</param>
    /// <param name="restore">The restore.</param>
    /// <param name="ring">The ring.</param>
    /// <param name="purgeNumbers">The result of <see cref="ReadPurgeNumbersAsync"/>. Owners reject the rows after any later purge.</param>
    /// <param name="pacer">Paces the strong keys. Each owner paces its own bulk loads.</param>
    /// <param name="cancellation">Cancels the writes.</param>
    /// <exception cref="RestoreException">Some keys may not be stored.</exception>
    public async Task<IReadOnlyList<ReplicaId>> WriteAsync(
        RestoreChunk chunk, RestoreState restore, Ring ring, IReadOnlyDictionary<int, ulong> purgeNumbers, RestorePacer pacer,
        CancellationToken cancellation)
    {
        var holders = chunk.Partitions.ToDictionary(part => part.Partition, part => owners.Of(ring, part.Partition));
        await Parallel.ForEachAsync(
            chunk.Partitions,
            new ParallelOptions { MaxDegreeOfParallelism = ConcurrentPartitions, CancellationToken = cancellation },
            async (part, token) =>
            {
                var partition = part.Partition;
                await LoadAsync(partition, part.Rows, holders[partition].Up, restore, ring, purgeNumbers[partition], token)
                    .ConfigureAwait(false);
                await owners.StoreHintsAsync(ring, partition, holders[partition], token).ConfigureAwait(false);
            }).ConfigureAwait(false);
        await strongWriter.WriteAsync(chunk.StrongWrites, restore, ring, pacer, cancellation).ConfigureAwait(false);
        return [.. holders.Values.SelectMany(partition => partition.Down).Distinct()];
    }

    private async Task<ulong> ReadPurgeNumberAsync(ReplicaId owner, int partition, Ring ring, CancellationToken cancellation)
    {
        var request = new RowStreamRequest(shape.RepairRangeOf(partition, ring.Document.Partitions.Length))
        {
            Filter = RowFilter.None,
            Work = WorkClass.Backup,
        };
        try
        {
            var frames = await sender.ReadAsync(owner, request, cancellation).ToListAsync(cancellation).ConfigureAwait(false);
            return frames[^1].PurgeNumber;
        }
        catch (RefusalException e)
        {
            throw NotStored(owner, partition, ring, e);
        }
    }

    private Task LoadAsync(
        int partition, List<ReplicaRow> rows, IReadOnlyList<ReplicaId> recipients, RestoreState restore, Ring ring, ulong purgeNumber,
        CancellationToken cancellation)
    {
        var leaves = shape.RangeOf(partition, ring.Document.Partitions.Length);
        var load = new RestoreLoad(restore.Id, new(shape.RepairRangeOf(leaves))
        {
            From = RowKey.First(RowKey.TokenOf(rows[0].RowKey.Span)),
            Until = RowKey.EndOf(RowKey.TokenOf(rows[^1].RowKey.Span)),
            FenceEpoch = ring.Epoch,
            // A delayed load must not bring back a key that was restored, deleted and purged in the meantime.
            PurgeNumber = purgeNumber,
        })
        {
            KeepsValues = !restore.Overwrite,
        };
        var frames = FramesOf(restore.Overwrite ? rows : rows.ConvertAll(row => Backdated(row, restore, ring)));
        return Task.WhenAll(recipients.Select(SendAsync));

        async Task SendAsync(ReplicaId owner)
        {
            try
            {
                await sender.SendAsync(owner, load, frames, cancellation).ConfigureAwait(false);
            }
            catch (RefusalException e)
            {
                throw NotStored(owner, partition, ring, e);
            }
        }
    }

    private static RestoreException NotStored(ReplicaId owner, int partition, Ring ring, RefusalException failure) =>
        RestoreException.Unavailable($"{ring.NameOf(owner)} did not store partition {partition}: {failure.Refusal.Detail}.");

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
