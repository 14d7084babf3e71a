using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Lists a backup among the <see cref="Protocol.RunningBackups"/> from before its first read until its commit.</summary>
/// <param name="source">The cluster.</param>
/// <param name="time">The clock.</param>
internal sealed class BackupHold(IBackupSource source, TimeProvider time)
{
    private static readonly TimeSpan RenewalInterval = TimeSpan.FromMinutes(10);

    /// <summary>Returns the plan with its hold, or unchanged if the cluster cannot give it one.</summary>
    public async Task<BackupPlan> BeginAsync(BackupPlan plan, Action<string> warn, CancellationToken cancellation)
    {
        var backup = plan.Checkpoint with { HoldId = plan.Checkpoint.StartedAt.UtcTicks };
        if (await source.HoldAsync(backup, isRenewal: false, cancellation) == true) return plan with { Checkpoint = backup };
        warn("Too few nodes are up to tell Akka.Persistence journals about this backup. It may lack events that actors delete meanwhile.");
        return plan;
    }

    /// <exception cref="CliException">The hold is gone, so the backup must start over.</exception>
    public async Task RenewAsync(BackupManifest backup, CancellationToken cancellation)
    {
        if (backup.HoldId == 0 || await source.HoldAsync(backup, isRenewal: true, cancellation) != false) return;
        const string cause = "The cluster no longer lists the backup as running, so it starts over.";
        throw new CliException(ExitCode.Unavailable, cause, error: BackupErrors.SnapshotLost);
    }

    /// <summary>Renews the hold until it is canceled. The renewal before the commit reports a lost one.</summary>
    public async Task KeepAsync(BackupManifest backup, CancellationToken done)
    {
        if (backup.HoldId == 0) return;
        using var timer = new PeriodicTimer(RenewalInterval, time);
        while (await timer.WaitForNextTickAsync(done))
            await RenewAsync(backup, done).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>If this fails, the hold expires.</summary>
    public async Task EndAsync(BackupManifest backup, CancellationToken cancellation)
    {
        if (backup.HoldId == 0) return;
        await source.ReleaseAsync(backup, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
