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

    /// <summary>Why the backup cannot be restored, as far as the manifests show; null if they show no damage.</summary>
    public string? Problem { get; init; }

    public static BackupSummary Of(BackupManifest manifest) => new(manifest.Id)
    {
        ParentId = manifest.ParentId,
        ClusterId = manifest.ClusterId,
        StartedAt = manifest.StartedAt,
        CompletedAt = manifest.CompletedAt!.Value,
        Keys = manifest.Keys,
        StoredBytes = manifest.StoredBytes,
    };

    /// <summary>Summarizes a target's backups, oldest first.</summary>
    public static async Task<IReadOnlyList<BackupSummary>> ListAsync(BackupRepository repository, CancellationToken cancellation)
    {
        var (summaries, intact) = (new List<BackupSummary>(), new HashSet<string>());
        foreach (var id in await repository.ListIdsAsync(cancellation))
        {
            try
            {
                // A concurrent run may have deleted it.
                if (await repository.ReadManifestAsync(id, cancellation) is not { } manifest) continue;
                var isIntact = manifest.ParentId is null || intact.Contains(manifest.ParentId);
                if (isIntact) intact.Add(id);
                summaries.Add(Of(manifest) with
                {
                    Problem = isIntact ? null : $"Backup {id} needs {manifest.ParentId}, which is missing or damaged.",
                });
            }
            catch (CliException e) when (e.Error == BackupRepository.DamagedError)
            {
                summaries.Add(new BackupSummary(id) { Problem = e.Message });
            }
        }

        return summaries;
    }
}
