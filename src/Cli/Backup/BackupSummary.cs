namespace AkkaKv.Cli;

/// <summary>A backup without its list of segments, which can be large.</summary>
/// <param name="Id">The backup.</param>
internal sealed record BackupSummary(string Id)
{
    private const int ParallelReads = 8;

    public string? ParentId { get; init; }

    /// <summary>Null if the manifest is damaged, or archived without a label. The other properties are then unknown too.</summary>
    public Guid? ClusterId { get; init; }

    public DateTimeOffset StartedAt { get; init; }

    public DateTimeOffset CompletedAt { get; init; }

    public long Keys { get; init; }

    public long StoredBytes { get; init; }

    /// <summary>Why the backup cannot be restored; null if no damage has been found.</summary>
    public string? Problem { get; init; }

    /// <summary>True if files of the backup, or of one that it builds on, were found to be archived.</summary>
    public bool IsArchived { get; init; }

    /// <inheritdoc cref="BackupManifest.PartialReason"/>
    public string? PartialReason { get; init; }

    /// <inheritdoc cref="BackupManifest.Local"/>
    public LocalScope? Local { get; init; }

    /// <inheritdoc cref="BackupManifest.Gaps"/>
    public BackupGaps? Gaps { get; init; }

    /// <summary>True if the backup is neither unknown, damaged nor partial. It may be archived.</summary>
    public bool IsComplete => ClusterId is not null && Problem is null && PartialReason is null;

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
        Gaps = manifest.Gaps,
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
    /// <param name="checksFiles">True to also report files that are missing, archived or of the wrong size.</param>
    /// <param name="cancellation">Cancels the reads.</param>
    public static async Task<IReadOnlyList<BackupSummary>> ListAsync(
        BackupRepository repository, bool checksFiles, CancellationToken cancellation)
    {
        var (summaries, intact) = (new List<BackupSummary>(), new Dictionary<string, BackupSummary>());
        var labels = new Lazy<Task<Dictionary<string, BackupSummary>>>(() => new BackupLabels(repository).ReadAsync(cancellation));
        foreach (var ids in (await repository.ListIdsAsync(cancellation)).Chunk(ParallelReads))
        {
            var read = await Task.WhenAll(ids.Select(id => ReadAsync(repository, id, checksFiles, labels, cancellation)));
            foreach (var backup in read.OfType<BackupSummary>())
            {
                summaries.Add(backup.ParentId is { } parent ? backup.BuildingOn(intact.GetValueOrDefault(parent)) : backup);
                if (summaries[^1].Problem is null) intact.Add(backup.Id, summaries[^1]);
            }
        }

        // A file with another key does not hide the other backups. If no manifest can be read, the caller's key is wrong.
        return summaries.TrueForAll(backup => backup.ClusterId is null)
            && summaries.FindLast(backup => backup.WrongKey is not null) is { } last
            ? throw last.WrongKey!
            : summaries;
    }

    /// <param name="parent">The backup's parent; null if it is missing or damaged.</param>
    private BackupSummary BuildingOn(BackupSummary? parent) => parent is null
        ? this with { Problem = $"Backup {Id} needs {ParentId}, which is missing or damaged." }
        : this with { IsArchived = IsArchived || parent.IsArchived };

    /// <summary>Returns null if a concurrent run has deleted the backup.</summary>
    private static async Task<BackupSummary?> ReadAsync(
        BackupRepository repository, string id, bool checksFiles, Lazy<Task<Dictionary<string, BackupSummary>>> labels,
        CancellationToken cancellation)
    {
        try
        {
            if (await repository.ReadManifestAsync(id, cancellation) is not { } manifest) return null;
            if (!checksFiles) return Of(manifest);
            return await repository.FindIncompleteAsync(manifest, cancellation) is [_, ..]
                ? Of(manifest) with { Problem = BackupRepository.Incomplete(id).Message }
                : Of(manifest) with { IsArchived = await repository.HasArchivedFilesAsync(manifest, cancellation) };
        }
        catch (CliException e) when (e.Error == BackupRepository.ArchivedError)
        {
            return (await labels.Value).GetValueOrDefault(id, new BackupSummary(id)) with { IsArchived = true };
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
