namespace AkkaKv.Cli;

/// <summary>A backup without its list of segments, which can be large.</summary>
/// <param name="Id">The backup.</param>
internal sealed record BackupSummary(string Id)
{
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

    /// <summary>True if the backup is neither damaged nor partial.</summary>
    public bool IsComplete => Problem is null && PartialReason is null;

    public static string PartialWarning(string id, string reason) => $"Backup {id} may lack keys, because {reason}.";

    public static BackupSummary Of(BackupManifest manifest) => new(manifest.Id)
    {
        ParentId = manifest.ParentId,
        ClusterId = manifest.ClusterId,
        StartedAt = manifest.StartedAt,
        CompletedAt = manifest.CompletedAt!.Value,
        PartialReason = manifest.PartialReason,
        Keys = manifest.Keys,
        StoredBytes = manifest.StoredBytes,
    };

    /// <summary>Summarizes a target's backups, oldest first. Reads only their manifests.</summary>
    /// <param name="repository">The target.</param>
    /// <param name="checksFiles">True to also report files that are missing or have the wrong size.</param>
    /// <param name="cancellation">Cancels the reads.</param>
    public static async Task<IReadOnlyList<BackupSummary>> ListAsync(
        BackupRepository repository, bool checksFiles, CancellationToken cancellation)
    {
        var (summaries, intact) = (new List<BackupSummary>(), new HashSet<string>());
        foreach (var id in await repository.ListIdsAsync(cancellation))
        {
            try
            {
                // A concurrent run may have deleted it.
                if (await repository.ReadManifestAsync(id, cancellation) is not { } manifest) continue;
                var problem = manifest.ParentId is { } parent && !intact.Contains(parent)
                        ? $"Backup {id} needs {parent}, which is missing or damaged."
                    : checksFiles && await repository.FindIncompleteAsync(manifest, cancellation) is [_, ..]
                        ? BackupRepository.Damaged(id, "a file is missing or has the wrong size").Message
                    : null;
                if (problem is null) intact.Add(id);
                summaries.Add(Of(manifest) with { Problem = problem });
            }
            catch (CliException e) when (e.Error == BackupRepository.DamagedError)
            {
                summaries.Add(new BackupSummary(id) { Problem = e.Message });
            }
        }

        return summaries;
    }
}
