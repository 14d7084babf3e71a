namespace AkkaKv.Cli;

/// <summary>Decides which backups can be restored, by reading all of their files. Data that several backups share is read once.</summary>
/// <param name="repository">The target.</param>
/// <param name="backups">The backups that may be asked for and their ancestors, oldest first.</param>
/// <param name="onBytes">Called, from any thread, with the size of the files that were just checked.</param>
internal sealed class BackupVerifier(BackupRepository repository, IReadOnlyList<BackupSummary> backups, Action<long>? onBytes = null)
{
    private readonly Dictionary<string, string> _fullBackups = BackupSummary.FullBackupsOf(backups);

    /// <summary>For each backup that has been read, its damage; null if it has none.</summary>
    private readonly Dictionary<string, string?> _problems = [];

    /// <summary>Returns the backup with its <see cref="BackupSummary.Problem"/> set if it cannot be restored.</summary>
    public async ValueTask<BackupSummary> VerifyAsync(BackupSummary backup, CancellationToken cancellation)
    {
        if (backup.Problem is not null) return backup;
        if (!_problems.ContainsKey(backup.Id)) await VerifyDescendantsAsync(_fullBackups[backup.Id], cancellation);
        return backup with { Problem = _problems[backup.Id] };
    }

    /// <summary>Checks a full backup together with all that build on it, because their digests take only one pass.</summary>
    private async Task VerifyDescendantsAsync(string full, CancellationToken cancellation)
    {
        var readable = new OrderedDictionary<string, (BackupManifest Manifest, int Length)>();
        foreach (var id in backups.Select(backup => backup.Id).Where(id => _fullBackups.GetValueOrDefault(id) == full))
        {
            _problems[id] = await CatchDamageAsync(async () =>
            {
                var manifest = await repository.ReadManifestAsync(id, cancellation)
                    ?? throw BackupRepository.Damaged(id, "it was deleted during the check");
                var (parent, length) = readable.GetValueOrDefault(manifest.ParentId ?? "");
                if (manifest.ParentId is not null && parent is null) return $"Backup {id} needs {manifest.ParentId}, which is damaged.";
                if (parent is not null) BackupRepository.CheckParent(id, manifest, parent, length);
                await SegmentCheck.RunAsync(repository, SegmentCheck.AllOf(manifest), onBytes, cancellation);
                readable.Add(id, (manifest, length + 1));
                return null;
            });
        }

        var manifests = readable.Values.Select(backup => backup.Manifest).ToList();
        foreach (var id in await DigestCheck.FindWrongAsync(repository, manifests, cancellation))
            _problems[id] = DigestCheck.Failure(id).Message;
        foreach (var manifest in manifests.Where(manifest => manifest.ParentId is { } parent && _problems[parent] is not null))
            _problems[manifest.Id] = $"Backup {manifest.Id} needs {manifest.ParentId}, which is damaged.";
    }

    private static async Task<string?> CatchDamageAsync(Func<Task<string?>> check)
    {
        try
        {
            return await check();
        }
        catch (CliException e) when (e.Error == BackupRepository.DamagedError)
        {
            return e.Message;
        }
    }
}
