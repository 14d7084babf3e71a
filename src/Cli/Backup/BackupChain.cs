using System.Runtime.CompilerServices;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>A backup and its ancestors. Reads throw <see cref="CliException"/> if they find damage. Thread-safe.</summary>
/// <param name="repository">The target that holds the files.</param>
/// <param name="manifests">The backup first, and its full backup last.</param>
internal sealed class BackupChain(BackupRepository repository, IReadOnlyList<BackupManifest> manifests)
{
    /// <summary>One full and 15 incremental backups. This bounds a reader's memory and the effect of a damaged file.</summary>
    public const int MaximumLength = 16;

    public BackupManifest Manifest => manifests[0];

    public IReadOnlyList<BackupManifest> Manifests => manifests;

    /// <summary>The size of all files of the chain.</summary>
    public long StoredBytes => manifests.Sum(manifest => manifest.StoredBytes);

    public bool MayHaveCollections => Manifest.DecodeRing().Features.Contains(Protocol.NodeFeature.Transactions);

    /// <summary>Reads the backup's entries with tokens in an inclusive range, in token order and without removals.</summary>
    public async IAsyncEnumerable<BackupEntry> ReadAsync(ulong first, ulong last, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var cursor = new ChainCursor<BackupEntry>(
            manifests, first, last, (backup, segment) => repository.ReadDataAsync(backup.Id, segment, cancellation), entry => entry.Token);
        while (await cursor.NextAsync() is { } entry)
        {
            if (!entry.IsRemoval) yield return entry;
        }
    }

    /// <summary>Reads the state of each token in an inclusive range that has one, in token order.</summary>
    /// <param name="first">The first token.</param>
    /// <param name="last">The last token.</param>
    /// <param name="hashEpoch">Only backups with this <see cref="BackupManifest.HashEpoch"/> contribute their hashes.</param>
    /// <param name="cancellation">Cancels the reads.</param>
    public async IAsyncEnumerable<TokenState> ReadStatesAsync(
        ulong first, ulong last, string? hashEpoch, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var cursor = new ChainCursor<TokenState>(manifests, first, last, LoadAsync, state => state.Token);
        while (await cursor.NextAsync() is { } state)
        {
            if (!state.IsEmpty) yield return state;
        }

        async Task<IReadOnlyList<TokenState>> LoadAsync(BackupManifest backup, BackupSegment segment) =>
            segment.States is not null && hashEpoch is not null && backup.HashEpoch == hashEpoch
                ? await repository.ReadStatesAsync(backup.Id, segment, cancellation)
                : [.. (await repository.ReadIndexAsync(backup.Id, segment, cancellation)).Select(TokenState.Of)];
    }

    /// <summary>The chain of an ancestor.</summary>
    /// <param name="newest">The number of backups to leave out.</param>
    public BackupChain Without(int newest) => new(repository, [.. manifests.Skip(newest)]);

    /// <summary>Reads and checks every file of the chain, and checks that together they yield the keys that the cluster exported.</summary>
    /// <param name="onBytes">Called, from any thread, with the size of the files that were just checked.</param>
    /// <param name="cancellation">Cancels the reads.</param>
    public Task VerifyAsync(Action<long>? onBytes, CancellationToken cancellation) => VerifyAsync(TokenSpan.All, onBytes, cancellation);

    /// <summary>The size of the files that have entries in a span.</summary>
    public long StoredBytesIn(TokenSpan span) => SegmentsIn(span).Sum(part => part.Segment.StoredBytes);

    /// <summary>Like the other overload, but reads only the indexes of the segments outside a span.</summary>
    public async Task VerifyAsync(TokenSpan span, Action<long>? onBytes, CancellationToken cancellation)
    {
        await SegmentCheck.RunAsync(repository, SegmentsIn(span), onBytes, cancellation);
        if (await DigestCheck.FindWrongAsync(repository, [.. manifests.Reverse()], cancellation) is [var wrong, ..])
            throw DigestCheck.Failure(wrong);
    }

    private IEnumerable<(string Id, BackupSegment Segment)> SegmentsIn(TokenSpan span) =>
        manifests.SelectMany(SegmentCheck.AllOf).Where(part => span.Overlaps(part.Segment.First, part.Segment.Last));
}
