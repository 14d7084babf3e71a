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

    private static readonly TimeSpan RenewalInterval = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly BackupHold _hold = new(source, time);

    /// <summary>Returns the manifest, and whether it was resumed. A failed backup keeps its snapshot, so that it can resume.</summary>
    /// <param name="plan">The first plan.</param>
    /// <param name="runAsync">Executes a plan that has a snapshot.</param>
    /// <param name="cancellation">Cancels the backup.</param>
    public async Task<(BackupManifest Manifest, bool IsResumed)> RunAsync(
        BackupPlan plan, Func<BackupPlan, Task<BackupManifest>> runAsync, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            if (!plan.IsResumed) plan = await BeginAsync(await _hold.BeginAsync(plan, warn, cancellation), cancellation);
            var backup = plan.Checkpoint;
            try
            {
                if (plan.IsResumed) await source.DescribeAsync(backup, cancellation);
                if (plan.IsResumed) await _hold.RenewAsync(backup, cancellation);
                var manifest = await RenewWhileAsync(backup, () => runAsync(plan));
                await EndAsync(backup, cancellation);
                return (manifest, plan.IsResumed);
            }
            catch (CliException e) when (e.Error == BackupErrors.SnapshotLost)
            {
                await EndAsync(backup, cancellation);
                if (attempt >= Attempts)
                    throw new CliException(ExitCode.Unavailable, e.Message, "Run the backup again when the cluster is stable.", e.Error);
                warn(e.Message);
                plan = plan.Restarted(await source.DescribeAsync(backup: null, cancellation));
            }
            catch (CliException e) when (backup.Local is not null && LocalFallback.IsCausedByReplicas(e))
            {
                // A local backup cannot resume.
                await EndAsync(backup, cancellation);
                throw;
            }
            catch (CliException e) when (e.Error == RangeDownload.ParentError)
            {
                await EndAsync(backup, cancellation);
                warn(BackupParent.FullBackupWarning(e));
                plan = (plan with { Parent = null }).Restarted(await source.DescribeAsync(backup: null, cancellation));
            }
        }
    }

    private async Task<BackupPlan> BeginAsync(BackupPlan plan, CancellationToken cancellation)
    {
        // Nodes of earlier releases have no snapshots, and cannot be members of a ring with transactions.
        if (!plan.Checkpoint.DecodeRing().Features.Contains(Protocol.NodeFeature.Transactions)) return plan;
        if (plan.Checkpoint.Local is { HasMajority: false }) return plan;
        for (var isWaiting = false; ; isWaiting = true)
        {
            if (await source.TryBeginSnapshotAsync(plan.Checkpoint.ClusterId, cancellation) is { } snapshot)
                return plan with { Checkpoint = plan.Checkpoint with { SnapshotId = snapshot } };
            // A repeated request cannot recognize the snapshot that its first attempt has begun, and waits until that is idle.
            if (!isWaiting) warn("Another backup, or an attempt that has just timed out, holds the snapshot, so this one waits for it.");
            await Task.Delay(PollInterval, time, cancellation);
        }
    }

    /// <summary>Exports renew the snapshot too, but a slow target or a busy node can delay them.</summary>
    private async Task<BackupManifest> RenewWhileAsync(BackupManifest backup, Func<Task<BackupManifest>> runAsync)
    {
        using var done = new CancellationTokenSource();
        var renewing = backup.SnapshotId == 0 ? Task.CompletedTask : RenewAsync();
        var holding = _hold.KeepAsync(backup, done.Token);
        try
        {
            return await runAsync();
        }
        finally
        {
            await done.CancelAsync();
            await Task.WhenAll(renewing, holding).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        async Task RenewAsync()
        {
            using var timer = new PeriodicTimer(RenewalInterval, time);
            // The next export reports a lost snapshot.
            while (await timer.WaitForNextTickAsync(done.Token))
                await source.RenewSnapshotAsync(backup, done.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>If this fails, the snapshot expires, or the next backup replaces it.</summary>
    private async Task EndAsync(BackupManifest backup, CancellationToken cancellation)
    {
        await _hold.EndAsync(backup, cancellation);
        if (backup.SnapshotId == 0) return;
        await source.EndSnapshotAsync(backup, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
