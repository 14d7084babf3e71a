namespace AkkaKv.Cli;

/// <summary>
/// Checks a chain before a backup builds on it. Reading all of it every minute would cost more than the backups, so a run reads the files
/// that a listing shows to have changed, and the next share of the others, in which it would find silent corruption.
/// </summary>
/// <param name="repository">The target.</param>
/// <param name="minimumBytes">The default share in a bucket, where downloads cost money, and the least in a directory.</param>
internal sealed class ChainScrub(BackupRepository repository, long minimumBytes = 32 * 1024 * 1024)
{
    /// <summary>In a directory, the default shares of the runs within this time add up to the whole chain.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromHours(12);

    /// <summary>The share of each run, rounded up to a whole segment; null for the default.</summary>
    public long? LimitBytes { get; init; }

    /// <summary>Returns the position from which the next run continues.</summary>
    /// <param name="chain">The chain.</param>
    /// <param name="previous">The latest backup, which need not be in the chain.</param>
    /// <param name="now">The cluster's time.</param>
    /// <param name="cancellation">Cancels the reads.</param>
    /// <exception cref="CliException">A file is damaged or archived.</exception>
    public async Task<string?> RunAsync(BackupChain chain, BackupManifest previous, DateTimeOffset now, CancellationToken cancellation)
    {
        foreach (var backup in chain.Manifests)
        {
            if (await repository.HasArchivedFilesAsync(backup, cancellation)) throw repository.Archived(backup.Id);
        }

        var budget = LimitBytes ?? DefaultBytes(chain, now - previous.StartedAt);
        if (budget >= chain.StoredBytes)
        {
            await chain.VerifyAsync(onBytes: null, cancellation);
            return previous.ScrubbedTo;
        }

        // The order of the checksums does not change when backups join or leave the chain.
        var share = chain.Manifests.SelectMany(SegmentCheck.AllOf)
            .OrderBy(part => string.CompareOrdinal(PositionOf(part.Segment), previous.ScrubbedTo) <= 0)
            .ThenBy(part => PositionOf(part.Segment), StringComparer.Ordinal)
            .TakeWhile(part => (budget -= part.Segment.StoredBytes) + part.Segment.StoredBytes > 0)
            .ToList();
        var (commits, segments) = (await repository.ListCommitsAsync(cancellation), share.ToHashSet());
        foreach (var backup in chain.Manifests)
        {
            var changed = await repository.FindChangedAsync(backup, commits.GetValueOrDefault(backup.Id), cancellation);
            segments.UnionWith(changed.Select(segment => (backup.Id, segment)));
        }

        await SegmentCheck.RunAsync(repository, segments, onBytes: null, cancellation);
        return share is [.., var last] ? PositionOf(last.Segment) : previous.ScrubbedTo;
    }

    private long DefaultBytes(BackupChain chain, TimeSpan elapsed) =>
        repository.Target.IsObjectStore ? minimumBytes : Math.Max(minimumBytes, (long)(chain.StoredBytes * Math.Min(1, elapsed / Period)));

    private static string PositionOf(BackupSegment segment) => segment.Files.First().Sha256;
}
