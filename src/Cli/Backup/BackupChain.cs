using System.Runtime.CompilerServices;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>A backup and its ancestors. Reads throw <see cref="CliException"/> if they find damage. Thread-safe.</summary>
/// <param name="repository">The target that holds the files.</param>
/// <param name="manifests">The backup first, and its full backup last.</param>
internal sealed class BackupChain(BackupRepository repository, IReadOnlyList<BackupManifest> manifests)
{
    /// <summary>One full and 15 incremental backups. This bounds a reader's memory and the effect of a damaged file.</summary>
    public const int MaximumLength = 16;

    private const int ParallelReads = 4;

    public BackupManifest Manifest => manifests[0];

    public IReadOnlyList<BackupManifest> Manifests => manifests;

    /// <summary>The size of all files of the chain.</summary>
    public long StoredBytes => manifests.Sum(manifest => manifest.StoredBytes);

    /// <summary>Reads the backup's entries with tokens in an inclusive range, in token order and without removals.</summary>
    public async IAsyncEnumerable<BackupEntry> ReadAsync(ulong first, ulong last, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var cursor = new ChainCursor<BackupEntry>(
            manifests, first, last, (id, segment) => repository.ReadDataAsync(id, segment, cancellation), entry => entry.Token);
        while (await cursor.NextAsync() is { } entry)
        {
            if (!entry.IsRemoval) yield return entry;
        }
    }

    /// <summary>Like <see cref="ReadAsync"/>, but reads only the index files.</summary>
    public async IAsyncEnumerable<EntryDigest> ReadDigestsAsync(
        ulong first, ulong last, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var cursor = new ChainCursor<EntryDigest>(
            manifests, first, last, (id, segment) => repository.ReadIndexAsync(id, segment, cancellation), entry => entry.Token);
        while (await cursor.NextAsync() is { } entry)
        {
            if (entry.Digest != 0) yield return entry;
        }
    }

    /// <summary>Reads and checks every file of the chain, and checks that together they yield the keys that the cluster exported.</summary>
    /// <param name="onBytes">Called, from any thread, with the size of the files that were just checked.</param>
    /// <param name="cancellation">Cancels the reads.</param>
    public async Task VerifyAsync(Action<long>? onBytes, CancellationToken cancellation)
    {
        foreach (var manifest in manifests) await VerifyFilesAsync(manifest, onBytes, cancellation);
        await VerifyDigestsAsync(cancellation);
    }

    /// <summary>Reads and checks the files of one backup of the chain.</summary>
    public Task VerifyFilesAsync(BackupManifest manifest, Action<long>? onBytes, CancellationToken cancellation) => Parallel.ForEachAsync(
        manifest.Segments,
        new ParallelOptions { MaxDegreeOfParallelism = ParallelReads, CancellationToken = cancellation },
        async (segment, token) =>
        {
            var entries = await repository.ReadDataAsync(manifest.Id, segment, token);
            var index = await repository.ReadIndexAsync(manifest.Id, segment, token);
            if (!index.SequenceEqual(entries.Select(entry => new EntryDigest(entry.Token, entry.Digest))))
                throw BackupRepository.Damaged(manifest.Id, $"the index {segment.Index!.Sha256} does not match its data file");
            try
            {
                foreach (var row in entries.SelectMany(entry => entry.Rows)) RecordCodec.Decode(row.Record);
            }
            catch (InvalidDataException e)
            {
                throw BackupRepository.Damaged(manifest.Id, $"{segment.Data!.Sha256} contains an invalid record: {e.Message.TrimEnd('.')}");
            }

            onBytes?.Invoke(segment.Files.Sum(file => (long)file.Bytes));
        });

    /// <summary>Checks that the merged indexes add up to the digests in the manifest. This also detects a wrong parent.</summary>
    public async Task VerifyDigestsAsync(CancellationToken cancellation)
    {
        var difference = Manifest.Segments.Aggregate(0UL, (sum, segment) => unchecked(sum + segment.Digest));
        await foreach (var entry in ReadDigestsAsync(0, ulong.MaxValue, cancellation)) difference = unchecked(difference - entry.Digest);
        if (difference != 0) throw BackupRepository.Damaged(Manifest.Id, "its files do not contain the keys that its manifest describes");
    }
}
