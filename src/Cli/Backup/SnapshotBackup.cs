using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Runs a backup under one snapshot, which keeps transactions whole, and starts over if it loses that or its parent.</summary>
/// <param name="source">The cluster.</param>
/// <param name="time">The clock.</param>
/// <param name="warn">Receives a message if the backup waits or starts over.</param>
internal sealed class SnapshotBackup(IBackupSource source, TimeProvider time, Action<string> warn)
{
    /// <summary>One rule change can end two snapshots, and the first transaction a third.</summary>
    public const int Attempts = 5;

    private readonly BackupLease _lease = new(source, time, warn);

    /// <summary>Returns the manifest, and whether it was resumed. A failed backup keeps its snapshot, so that it can resume.</summary>
    /// <param name="plan">The first plan.</param>
    /// <param name="runAsync">Executes a plan that has a snapshot.</param>
    /// <param name="cancellation">Cancels the backup.</param>
    public async Task<(BackupManifest Manifest, bool IsResumed)> RunAsync(
        BackupPlan plan, Func<BackupPlan, Task<BackupManifest>> runAsync, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            if (!plan.IsResumed) plan = await _lease.BeginAsync(plan, cancellation);
            var backup = plan.Checkpoint;
            try
            {
                if (plan.IsResumed) await _lease.ResumeAsync(backup, cancellation);
                var manifest = await _lease.RenewWhileAsync(backup, () => runAsync(plan));
                await _lease.EndAsync(backup, cancellation);
                return (manifest, plan.IsResumed);
            }
            catch (CliException e) when (e.Error == BackupErrors.SnapshotLost)
            {
                await _lease.EndAsync(backup, cancellation);
                if (attempt >= Attempts)
                    throw new CliException(ExitCode.Unavailable, e.Message, "Run the backup again when the cluster is stable.", e.Error);
                warn(e.Message);
                plan = plan.Restarted(await source.DescribeAsync(backup: null, cancellation));
            }
            catch (CliException e) when (backup.Local is not null && LocalFallback.IsCausedByReplicas(e))
            {
                // A local backup cannot resume.
                await _lease.EndAsync(backup, cancellation);
                throw;
            }
            catch (CliException e) when (e.Error == RangeDownload.ParentError)
            {
                await _lease.EndAsync(backup, cancellation);
                warn(BackupParent.FullBackupWarning(e));
                plan = (plan with { Parent = null }).Restarted(await source.DescribeAsync(backup: null, cancellation));
            }
        }
    }
}
