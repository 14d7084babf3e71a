using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>
/// Checks that the index of each backup, merged with those of its ancestors, adds up to the digests in its manifest. This detects a missing
/// entry or a wrong parent even if every file matches its checksum. All backups are checked in one pass, which reads each index once.
/// </summary>
internal static class DigestCheck
{
    public static CliException Failure(string id) =>
        BackupRepository.Damaged(id, "its files do not contain the keys that its manifest describes");

    /// <summary>Returns the IDs of the backups that do not add up, oldest first.</summary>
    /// <param name="repository">The target.</param>
    /// <param name="backups">Backups and all of their ancestors, oldest first.</param>
    /// <param name="cancellation">Cancels the reads.</param>
    public static async Task<IReadOnlyList<string>> FindWrongAsync(
        BackupRepository repository, IReadOnlyList<BackupManifest> backups, CancellationToken cancellation)
    {
        var numbers = backups.Index().ToDictionary(backup => backup.Item.Id, backup => backup.Index);
        var parents = backups.Select(backup => backup.ParentId is { } parent ? numbers[parent] : -1).ToArray();
        var cursors = backups.Select(backup => new ChainCursor<EntryDigest>(
            [backup], 0, ulong.MaxValue, (_, segment) => repository.ReadIndexAsync(backup.Id, segment, cancellation),
            entry => entry.Token)).ToArray();

        // For each token, ancestors come first. So when an entry is taken, the one that it replaces is the latest of the nearest ancestor.
        var heads = new PriorityQueue<ulong, (ulong Token, int Backup)>();
        var (latest, sums) = (new EntryDigest?[backups.Count], new ulong[backups.Count]);
        for (var backup = 0; backup < backups.Count; backup++) await AdvanceAsync(backup);
        while (heads.TryDequeue(out var digest, out var head))
        {
            var ancestor = parents[head.Backup];
            while (ancestor >= 0 && latest[ancestor]?.Token != head.Token) ancestor = parents[ancestor];
            sums[head.Backup] = unchecked(sums[head.Backup] + digest - (ancestor < 0 ? 0 : latest[ancestor]!.Value.Digest));
            latest[head.Backup] = new EntryDigest(head.Token, digest);
            await AdvanceAsync(head.Backup);
        }

        for (var backup = 0; backup < backups.Count; backup++)
            sums[backup] = unchecked(sums[backup] + (parents[backup] < 0 ? 0 : sums[parents[backup]]));
        return [.. backups.Where((backup, number) => sums[number] != DigestOf(backup)).Select(backup => backup.Id)];

        async ValueTask AdvanceAsync(int backup)
        {
            if (await cursors[backup].NextAsync() is { } entry) heads.Enqueue(entry.Digest, (entry.Token, backup));
        }
    }

    private static ulong DigestOf(BackupManifest backup) =>
        backup.Segments.Aggregate(0UL, (sum, segment) => unchecked(sum + segment.Digest));
}
