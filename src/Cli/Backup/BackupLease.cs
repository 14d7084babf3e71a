namespace AkkaKv.Cli;

/// <summary>Keeps what a running backup has in the cluster: its snapshot, and its <see cref="BackupHold"/>.</summary>
/// <param name="source">The cluster.</param>
/// <param name="time">The clock.</param>
/// <param name="warn">Receives a message if the backup waits, or has no hold.</param>
internal sealed class BackupLease(IBackupSource source, TimeProvider time, Action<string> warn)
{
    private static readonly TimeSpan RenewalInterval = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly BackupHold _hold = new(source, time);

    /// <summary>Returns the plan with its hold and snapshot. If a snapshot lacks a majority, the backup is unconfirmed.</summary>
    public async Task<BackupPlan> BeginAsync(BackupPlan plan, CancellationToken cancellation)
    {
        plan = await _hold.BeginAsync(plan, warn, cancellation);
        try
        {
            return await BeginSnapshotAsync(plan, cancellation);
        }
        catch (CliException e) when (PartialFallback.IsIncomplete(e))
        {
            if (!await new PartialFallback(source, plan.Checkpoint).AllowsUnconfirmedAsync(cancellation)) throw;
            return plan with { Checkpoint = plan.Checkpoint with { Gaps = BackupGaps.Unconfirmed } };
        }
    }

    /// <summary>Fails early if an unfinished backup has lost its snapshot or its hold. Its commit checks both again.</summary>
    public async Task ResumeAsync(BackupManifest backup, CancellationToken cancellation)
    {
        try
        {
            if (backup.Gaps is not { IsUnconfirmed: true }) await source.DescribeAsync(backup, cancellation);
        }
        catch (CliException e) when (PartialFallback.IsIncomplete(e))
        {
            // The backup can still finish as a partial one.
        }

        await _hold.RenewAsync(backup, cancellation);
    }

    /// <summary>Exports renew the snapshot too, but a slow target or a busy node can delay them.</summary>
    public async Task<BackupManifest> RenewWhileAsync(BackupManifest backup, Func<Task<BackupManifest>> runAsync)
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
    public async Task EndAsync(BackupManifest backup, CancellationToken cancellation)
    {
        await _hold.EndAsync(backup, cancellation);
        if (backup.SnapshotId == 0) return;
        await source.EndSnapshotAsync(backup, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task<BackupPlan> BeginSnapshotAsync(BackupPlan plan, CancellationToken cancellation)
    {
        // Only a cluster that has run a transaction needs a snapshot.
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
}
