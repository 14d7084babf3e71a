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

    /// <summary>The backups without known damage that could not be read completely, because they or their ancestors are archived.</summary>
    private readonly HashSet<string> _archived = [];

    /// <summary>Returns the backup with its <see cref="BackupSummary.Problem"/> and <see cref="BackupSummary.IsArchived"/> set.</summary>
    public async ValueTask<BackupSummary> VerifyAsync(BackupSummary backup, CancellationToken cancellation)
    {
        if (backup.Problem is not null) return backup;

        // Without a label, an archived manifest hides the rest of the chain.
        if (backup.IsArchived && !_fullBackups.ContainsKey(backup.Id)) return backup;
        if (!_problems.ContainsKey(backup.Id)) await VerifyDescendantsAsync(_fullBackups[backup.Id], cancellation);
        return backup with { Problem = _problems[backup.Id], IsArchived = _archived.Contains(backup.Id) };
    }

    private static string NeedsDamaged(string id, string parent) => $"Backup {id} needs {parent}, which is damaged.";

    /// <summary>Checks a full backup together with all that build on it, because their digests take only one pass.</summary>
    private async Task VerifyDescendantsAsync(string full, CancellationToken cancellation)
    {
        var family = backups.Where(backup => _fullBackups.GetValueOrDefault(backup.Id) == full).ToList();
        var readable = new OrderedDictionary<string, (BackupManifest Manifest, int Length)>();
        foreach (var backup in family)
        {
            _problems[backup.Id] = backup.ParentId is { } parent && _problems[parent] is not null
                ? NeedsDamaged(backup.Id, parent)
                : await FindDamageAsync(backup, readable, cancellation);
        }

        var manifests = readable.Values.Select(backup => backup.Manifest).ToList();
        foreach (var id in await DigestCheck.FindWrongAsync(repository, manifests, cancellation))
            _problems[id] = DigestCheck.Failure(id).Message;
        foreach (var backup in family.Where(backup => backup.ParentId is { } parent && _problems[parent] is not null))
            _problems[backup.Id] = NeedsDamaged(backup.Id, backup.ParentId!);
    }

    /// <summary>Reads a backup's own files. If it is intact and not archived, adds it to the readable ones.</summary>
    private async Task<string?> FindDamageAsync(
        BackupSummary backup, OrderedDictionary<string, (BackupManifest Manifest, int Length)> readable, CancellationToken cancellation)
    {
        BackupManifest? manifest = null;
        try
        {
            manifest = await repository.ReadManifestAsync(backup.Id, cancellation)
                ?? throw BackupRepository.Damaged(backup.Id, "it was deleted during the check");
            var (parent, length) = readable.GetValueOrDefault(manifest.ParentId ?? "");
            if (parent is not null) BackupRepository.CheckParent(backup.Id, manifest, parent, length);
            await SegmentCheck.RunAsync(repository, SegmentCheck.AllOf(manifest), onBytes, cancellation);
            if (manifest.ParentId is null || parent is not null) readable.Add(backup.Id, (manifest, length + 1));
            else _archived.Add(backup.Id);
            return null;
        }
        catch (CliException e) when (e.Error == BackupRepository.DamagedError)
        {
            return e.Message;
        }
        catch (CliException e) when (e.Error == BackupRepository.ArchivedError)
        {
            if (manifest is not null && await repository.FindIncompleteAsync(manifest, cancellation) is [_, ..])
                return BackupRepository.Incomplete(backup.Id).Message;
            _archived.Add(backup.Id);
            return null;
        }
    }
}
