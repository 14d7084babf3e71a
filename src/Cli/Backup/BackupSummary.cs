namespace AkkaKv.Cli;

/// <summary>A backup without its list of segments, which can be large.</summary>
/// <param name="Id">The backup.</param>
internal sealed record BackupSummary(string Id)
{
    private const int ParallelReads = 8;

    public string? ParentId { get; init; }

    /// <summary>Null if the manifest is damaged, in which case the other properties are unknown too.</summary>
    public Guid? ClusterId { get; init; }

    public DateTimeOffset StartedAt { get; init; }

    public DateTimeOffset CompletedAt { get; init; }

    public long Keys { get; init; }

    public long StoredBytes { get; init; }

    /// <summary>Why the backup cannot be restored; null if no damage has been found.</summary>
    public string? Problem { get; init; }

    /// <inheritdoc cref="BackupManifest.PartialReason"/>
    public string? PartialReason { get; init; }

    /// <inheritdoc cref="BackupManifest.Local"/>
    public LocalScope? Local { get; init; }

    /// <summary>True if the backup is neither damaged nor partial.</summary>
    public bool IsComplete => Problem is null && PartialReason is null;

    private CliException? WrongKey { get; init; }

    public static string PartialWarning(string id, string reason) => $"Backup {id} may lack keys, because {reason}.";

    public static BackupSummary Of(BackupManifest manifest) => new(manifest.Id)
    {
        ParentId = manifest.ParentId,
        ClusterId = manifest.ClusterId,
        StartedAt = manifest.StartedAt,
        CompletedAt = manifest.CompletedAt!.Value,
        PartialReason = manifest.PartialReason,
        Local = manifest.Local,
        Keys = manifest.Keys,
        StoredBytes = manifest.StoredBytes,
    };

    /// <summary>Maps the ID of each backup to that of the full backup on which it builds, or its own. Omits broken chains.</summary>
    /// <param name="backups">The backups, oldest first.</param>
    public static Dictionary<string, string> FullBackupsOf(IEnumerable<BackupSummary> backups)
    {
        var fullBackups = new Dictionary<string, string>();
        foreach (var backup in backups.Where(backup => backup.ClusterId is not null))
        {
            if ((backup.ParentId is null ? backup.Id : fullBackups.GetValueOrDefault(backup.ParentId)) is { } full)
                fullBackups[backup.Id] = full;
        }

        return fullBackups;
    }

    /// <summary>Summarizes a target's backups, oldest first. Reads only their manifests.</summary>
    /// <param name="repository">The target.</param>
    /// <param name="checksFiles">True to also report files that are missing or have the wrong size.</param>
    /// <param name="cancellation">Cancels the reads.</param>
    public static async Task<IReadOnlyList<BackupSummary>> ListAsync(
        BackupRepository repository, bool checksFiles, CancellationToken cancellation)
    {
        var (summaries, intact) = (new List<BackupSummary>(), new HashSet<string>());
        foreach (var ids in (await repository.ListIdsAsync(cancellation)).Chunk(ParallelReads))
        {
            var read = await Task.WhenAll(ids.Select(id => ReadAsync(repository, id, checksFiles, cancellation)));
            foreach (var backup in read.OfType<BackupSummary>())
            {
                summaries.Add(backup.ParentId is { } parent && !intact.Contains(parent)
                    ? backup with { Problem = $"Backup {backup.Id} needs {parent}, which is missing or damaged." }
                    : backup);
                if (summaries[^1].Problem is null) intact.Add(backup.Id);
            }
        }

        // A file with another key does not hide the other backups. If no manifest can be read, the caller's key is wrong.
        return summaries.TrueForAll(backup => backup.ClusterId is null)
            && summaries.FindLast(backup => backup.WrongKey is not null) is { } last
            ? throw last.WrongKey!
            : summaries;
    }

    /// <summary>Returns null if a concurrent run has deleted the backup.</summary>
    private static async Task<BackupSummary?> ReadAsync(
        BackupRepository repository, string id, bool checksFiles, CancellationToken cancellation)
    {
        try
        {
            if (await repository.ReadManifestAsync(id, cancellation) is not { } manifest) return null;
            return checksFiles && await repository.FindIncompleteAsync(manifest, cancellation) is [_, ..]
                ? Of(manifest) with { Problem = BackupRepository.Damaged(id, "a file is missing or has the wrong size").Message }
                : Of(manifest);
        }
        catch (CliException e) when (e.Error == BackupRepository.DamagedError)
        {
            return new BackupSummary(id) { Problem = e.Message };
        }
        catch (CliException e) when (e.Error == BackupRepository.WrongKeyError)
        {
            return new BackupSummary(id) { Problem = $"{e.Message} Remove it, or move it to its own target.", WrongKey = e };
        }
    }
}
