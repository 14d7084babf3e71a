namespace AkkaKv.Cli;

/// <summary>Decides which backups can be restored, by reading all of their files. Data that several backups share is read once.</summary>
/// <param name="repository">The target.</param>
/// <param name="onBytes">Called, from any thread, with the size of the files that were just checked.</param>
internal sealed class BackupVerifier(BackupRepository repository, Action<long>? onBytes = null)
{
    /// <summary>For each backup whose own files have been read, their damage; null if they have none.</summary>
    private readonly Dictionary<string, string?> _fileProblems = [];

    /// <summary>Returns the backup with its <see cref="BackupSummary.Problem"/> set if it cannot be restored.</summary>
    public async ValueTask<BackupSummary> VerifyAsync(BackupSummary backup, CancellationToken cancellation) =>
        backup with { Problem = backup.Problem ?? await CatchDamageAsync(() => FindProblemAsync(backup.Id, cancellation)) };

    private async Task<string?> FindProblemAsync(string id, CancellationToken cancellation)
    {
        var chain = await repository.OpenAsync(id, cancellation);
        foreach (var manifest in chain.Manifests.Reverse())
        {
            if (!_fileProblems.TryGetValue(manifest.Id, out var problem))
            {
                problem = _fileProblems[manifest.Id] = await CatchDamageAsync(async () =>
                {
                    await chain.VerifyFilesAsync(manifest, onBytes, cancellation);
                    return null;
                });
            }

            if (problem is not null) return manifest.Id == id ? problem : $"Backup {id} needs {manifest.Id}, which is damaged.";
        }

        await chain.VerifyDigestsAsync(cancellation);
        return null;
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
