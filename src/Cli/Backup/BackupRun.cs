namespace AkkaKv.Cli;

/// <summary>Executes a plan in one process. A backup exists only once its manifest does, so a run can be killed at any point.</summary>
internal sealed class BackupRun
{
    private readonly BackupDownload _download;
    private readonly BackupCommit _commit;

    /// <param name="source">The cluster.</param>
    /// <param name="repository">The target.</param>
    /// <param name="held">The target's lock.</param>
    /// <param name="plan">The backup.</param>
    /// <param name="time">The clock.</param>
    public BackupRun(IBackupSource source, BackupRepository repository, IBackupLock held, BackupPlan plan, TimeProvider time)
    {
        _download = new BackupDownload(source, repository, plan, CheckpointAsync, time);
        _commit = new BackupCommit(source, repository, held, plan.Parent, time);

        Task CheckpointAsync(BackupManifest checkpoint, CancellationToken cancellation)
        {
            held.EnsureHeld();
            // A local backup is never resumed, so it needs no checkpoint.
            return checkpoint.Local is null ? repository.WriteCheckpointAsync(checkpoint, cancellation) : Task.CompletedTask;
        }
    }

    public BackupProgress Progress => _download.Progress;

    /// <summary>Returns the committed manifest. After a failure, the next run resumes from the stored segments.</summary>
    public async Task<BackupManifest> RunAsync(CancellationToken cancellation)
    {
        var backup = await _download.RunAsync(cancellation);
        try
        {
            return await _commit.RunAsync(backup, cancellation);
        }
        catch
        {
            await _download.TryCheckpointAsync();
            throw;
        }
    }
}
