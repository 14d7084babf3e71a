using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Reads and checks the files of segments. Throws <see cref="CliException"/> if one is damaged.</summary>
internal static class SegmentCheck
{
    private const int ParallelReads = 4;

    /// <summary>The segments of a backup that have files.</summary>
    public static IEnumerable<(string Id, BackupSegment Segment)> AllOf(BackupManifest backup) =>
        backup.Segments.Where(segment => segment.Files.Any()).Select(segment => (backup.Id, segment));

    /// <param name="repository">The target.</param>
    /// <param name="segments">The segments, each with the ID of its backup.</param>
    /// <param name="onBytes">Called, from any thread, with the size of the files that were just checked.</param>
    /// <param name="cancellation">Cancels the reads.</param>
    public static Task RunAsync(
        BackupRepository repository, IEnumerable<(string Id, BackupSegment Segment)> segments, Action<long>? onBytes,
        CancellationToken cancellation) => Parallel.ForEachAsync(
        segments,
        new ParallelOptions { MaxDegreeOfParallelism = ParallelReads, CancellationToken = cancellation },
        async (part, token) =>
        {
            await RunAsync(repository, part.Id, part.Segment, token);
            onBytes?.Invoke(part.Segment.StoredBytes);
        });

    public static async Task RunAsync(BackupRepository repository, string id, BackupSegment segment, CancellationToken cancellation)
    {
        var entries = await repository.ReadDataAsync(id, segment, cancellation);
        var index = await repository.ReadIndexAsync(id, segment, cancellation);
        await repository.ReadStatesAsync(id, segment, cancellation);
        if (!index.SequenceEqual(entries.Select(entry => new EntryDigest(entry.Token, entry.Digest))))
            throw BackupRepository.Damaged(id, $"the index {segment.Index!.Sha256} does not match its data file");
        try
        {
            foreach (var row in entries.SelectMany(entry => entry.Rows)) RecordCodec.Decode(row.Record);
        }
        catch (InvalidDataException e)
        {
            throw BackupRepository.Damaged(id, $"{segment.Data!.Sha256} contains an invalid record: {e.Message.TrimEnd('.')}");
        }
    }
}
