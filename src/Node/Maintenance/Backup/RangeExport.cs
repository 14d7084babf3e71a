using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Exports token ranges for backups: reads the members' copies, merges them, and encodes what has changed. Between ranges it keeps only
/// a <see cref="StraySurvey"/>, which can be repeated, so any node can export the next one. Thread-safe.
/// </summary>
/// <param name="source">The cluster.</param>
/// <param name="limitBytes">A range ends early once this much has been read from one replica.</param>
internal sealed class RangeExport(IExportSource source, int limitBytes = ExportedRange.LimitBytes)
{
    private const int Attempts = 3;
    private const int ParallelRegisterReads = 64;

    private readonly StraySurveys _surveys = new(source);

    public BackgroundScheduler Scheduler { get; init; } = BackgroundScheduler.Unlimited;

    /// <summary>Exports a range, or a nonempty part at its start.</summary>
    /// <param name="request">The range.</param>
    /// <param name="send">Receives the encoded response, which is valid until the returned task completes.</param>
    /// <param name="cancellation">Cancels the export.</param>
    /// <exception cref="ExportException">The result could lack an acknowledged write, or contain a deleted one.</exception>
    public async Task RunAsync(ExportRequest request, Func<ReadOnlyMemory<byte>, Task> send, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            using var buffers = new ExportBuffers();
            try
            {
                var response = await ExportAsync(request, buffers, cancellation).ConfigureAwait(false);
                await send(response).ConfigureAwait(false);
                return;
            }
            catch (ExportException e) when (e.IsRace && attempt < Attempts)
            {
                // Read the range again under the new ring or purge number.
            }
            catch (InvalidDataException e)
            {
                throw new ExportException($"A replica returned a corrupt record: {e.Message}");
            }
        }
    }

    private async Task<ReadOnlyMemory<byte>> ExportAsync(ExportRequest request, ExportBuffers buffers, CancellationToken cancellation)
    {
        await Scheduler.PauseAsync(WorkClass.Backup, cancellation).ConfigureAwait(false);
        var read = new RangeRead(source, request, buffers, limitBytes) { Survey = _surveys.Of(request.Backup) };
        if (request.HashedNodes is { } nodes)
        {
            var agreed = await read.ReadHashesAsync(nodes, cancellation).ConfigureAwait(false);
            return new ExportedHashes(HeaderOf(read, highestRevision: 0), source.Shape.LeafBits, agreed).Encode();
        }

        var copies = await read.RunAsync(cancellation).ConfigureAwait(false);
        using var slice = Scheduler.Begin(WorkClass.Backup);
        var converted = new SnapshotRows(read.Ring, request.Snapshot);
        var intents = request.NeedsMajorities ? null : new LocalIntents(source, read.Ring, request, cancellation);
        var merged = CopyMerge.Merge(read.Ring, read.Partition, copies, read.Range.Last, takesNewest: intents is not null);
        var hashes = request.WantsStates ? merged.ConvertAll(SnapshotRows.LastingHashOf) : null;
        var rows = merged.ConvertAll(row => CopyMerge.IsHidden(row) ? row : converted.FromMerged(row));
        foreach (var batch in Enumerable.Range(0, rows.Count).Where(index => rows[index].Record.IsEmpty).Chunk(ParallelRegisterReads))
        {
            var reads = batch.Select(index =>
                intents?.ResolveAsync(merged[index]) ?? ReadChosenAsync(rows[index], read.Ring, cancellation));
            var chosen = await Task.WhenAll(reads).ConfigureAwait(false);
            for (var i = 0; i < batch.Length; i++) rows[batch[i]] = converted.FromRead(rows[batch[i]], chosen[i]);
        }

        var header = HeaderOf(read, converted.HighestRevision) with { BytesRead = copies.Max(copy => (long?)copy.Bytes) ?? 0 };
        var response = new ExportEncoder(header, rows, hashes).Encode(request.Known, read.Unchanged, buffers);
        return request.Tolerance == ExportTolerance.None ? response : Concatenate(read.Gap.Encode(), response, buffers);
    }

    private static ReadOnlyMemory<byte> Concatenate(byte[] first, ReadOnlyMemory<byte> second, ExportBuffers buffers)
    {
        var both = buffers.Take(first.Length + second.Length);
        first.CopyTo(both);
        second.CopyTo(both[first.Length..]);
        return both[..(first.Length + second.Length)];
    }

    private static ExportedRange HeaderOf(RangeRead read, ulong highestRevision) => new()
    {
        Last = read.Range.Last.Value,
        HighestRevision = Math.Max(Math.Max(read.FloorRevision, highestRevision), (ulong)read.Ring.Document.RevisionFloor),
    };

    /// <summary>Copies the key, because the coordinator may keep it after the pooled buffer has been returned.</summary>
    private Task<Register> ReadChosenAsync(ReplicaRow row, Ring ring, CancellationToken cancellation) =>
        source.ReadRegisterAsync(RowKey.KeyOf(row.RowKey).ToArray(), ring.Epoch, cancellation);
}
