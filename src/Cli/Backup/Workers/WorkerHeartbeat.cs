namespace AkkaKv.Cli;

/// <summary>Shows the other workers of a backup that this one is running, and stops it if the backup's plan disappears.</summary>
/// <param name="repository">The target.</param>
/// <param name="backup">The shared backup.</param>
/// <param name="worker">This worker.</param>
/// <param name="time">The clock.</param>
internal sealed class WorkerHeartbeat(BackupRepository repository, BackupManifest backup, Worker worker, TimeProvider time)
{
    public const string ReplacedError = "BackupReplaced";

    private readonly string _name = WorkerFiles.HeartbeatOf(backup, worker.Number);

    /// <summary>The error for a backup that has been committed or replaced by another process.</summary>
    public static CliException PlanGone(BackupManifest backup) => new(
        ExitCode.Unavailable, $"Another run has replaced backup {backup.Id}, so this worker starts over.", error: ReplacedError);

    public Task SendAsync(CancellationToken cancellation) => repository.Target.WriteAsync(_name, "\n"u8.ToArray(), cancellation);

    public async Task<BackupManifest> SendWhileAsync(Func<CancellationToken, Task<BackupManifest>> runAsync, CancellationToken cancellation)
    {
        await SendAsync(cancellation);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var sending = RepeatAsync(stop);
        try
        {
            return await runAsync(stop.Token);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested && !cancellation.IsCancellationRequested)
        {
            throw PlanGone(backup);
        }
        finally
        {
            await stop.CancelAsync();
            await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            // If this fails, the heartbeat expires.
            using var timeout = new CancellationTokenSource(Worker.HeartbeatInterval, time);
            await repository.Target.DeleteAsync(_name, timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task RepeatAsync(CancellationTokenSource stop)
    {
        using var timer = new PeriodicTimer(Worker.HeartbeatInterval, time);
        while (await timer.WaitForNextTickAsync(stop.Token))
        {
            try
            {
                if ((await WorkerFiles.ListAsync(repository, stop.Token)).HasPlanOf(backup)) await SendAsync(stop.Token);
                else await stop.CancelAsync();
            }
            catch (Exception e) when (e is CliException or IOException)
            {
                // The next tick retries.
            }
        }
    }
}
