using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>One worker's part in a shared restore. The workers coordinate through the cluster, so the target may be read-only.</summary>
/// <remarks>
/// The first worker to arrive begins the restore, and the others join it. A restarted worker begins a new one, in which the others start
/// over, omitting the keys that the cluster confirms. Worker 1 repairs the journals and finishes the restore.
/// </remarks>
/// <param name="api">The cluster.</param>
/// <param name="worker">This worker.</param>
/// <param name="patience">How long to wait for a worker that sends no heartbeat.</param>
/// <param name="time">The clock.</param>
internal sealed class WorkerSession(RestoreApi api, Worker worker, TimeSpan patience, TimeProvider time) : IRestoreSession, IDisposable
{
    private readonly string _session = Guid.NewGuid().ToString("N");

    /// <summary>One report at a time bounds the siblings of the restore's state. It also guards <see cref="_progress"/>.</summary>
    private readonly SemaphoreSlim _reporting = new(1);

    private RestoreWorkerInfo _progress = new();
    private long _id;

    /// <summary>Joins the restore, and runs this worker's part. Does both again if another worker has restarted the restore.</summary>
    /// <param name="runAsync">Restores the share. It receives the cluster's response to the join.</param>
    /// <param name="cancellation">Cancels the restore.</param>
    public async Task<RestoreReport> RunAsync(Func<RestoreResponse, Task<RestoreReport>> runAsync, CancellationToken cancellation)
    {
        // Only the first attempt may begin a restore. Two processes with the same number would otherwise keep replacing each other.
        for (var joinsOnly = false; ; joinsOnly = true)
        {
            try
            {
                var joined = await JoinAsync(joinsOnly, cancellation);
                return await SendHeartbeatsWhileAsync(() => runAsync(joined), cancellation);
            }
            catch (CliException e) when (e.Error == RestoreApi.RefusedError)
            {
                var latest = await api.ReadLatestAsync(cancellation);
                if (!IsSuccessor(latest)) throw;
                _id = latest.Id!.Value;
            }
        }
    }

    /// <summary>A worker that has died may have left its place ready, so each of the others must also show that it is running.</summary>
    public async Task<long> BeginAsync(CancellationToken cancellation)
    {
        var first = await ReportAsync(progress => progress with { Stage = (int)RestoreStage.Ready }, cancellation);
        await WaitAsync(other => other.Stage >= (int)RestoreStage.Ready && HasReportedSince(first, other), cancellation);
        return _id;
    }

    public Task CheckpointAsync(ulong position, CancellationToken cancellation) =>
        ReportAsync(progress => progress with { Position = $"{position:x16}" }, cancellation);

    public async Task ReachAsync(RestoreStage stage, CancellationToken cancellation)
    {
        await ReportAsync(progress => progress with { Stage = (int)stage }, cancellation);
        await WaitAsync(other => other.Stage >= (int)stage, cancellation);
    }

    public async Task<(JournalResults Journals, RestoreResponse Finished)> FinishAsync(
        RestoredJournals journals, CancellationToken cancellation)
    {
        await ReportAsync(progress => progress with { Stage = (int)RestoreStage.KeysStored, HasJournals = journals.HasKeys }, cancellation);
        var stored = await WaitAsync(other => other.Stage >= (int)RestoreStage.KeysStored, cancellation);
        if (worker.Number != 1) return (JournalResults.None, await WaitAsync(other => other.Number != 1, cancellation));

        if (stored.Workers!.Any(other => other.HasJournals)) await journals.AddOtherSharesAsync(cancellation);
        var repaired = await journals.RepairAsync(cancellation);
        return (repaired, await api.FinishAsync(_id, cancellation));
    }

    public void Dispose() => _reporting.Dispose();

    private static bool HasReportedSince(RestoreResponse earlier, RestoreWorkerInfo other) =>
        other.Sequence > earlier.Workers![other.Number - 1].Sequence;

    private bool IsSuccessor(RestoreResponse latest) =>
        UnfinishedRestore.Of(latest) is { } running && running.Id > _id && running.IsOf(api.BackupId)
        && latest.Workers?.Count == worker.Count;

    private async Task<RestoreResponse> JoinAsync(bool joinsOnly, CancellationToken cancellation)
    {
        var claim = new RestoreWorkerBody { Number = worker.Number, Count = worker.Count, Session = _session, JoinsOnly = joinsOnly };
        var joined = await api.JoinAsync(claim, cancellation);
        _id = joined.Id!.Value;
        _progress = new RestoreWorkerInfo
        {
            Number = worker.Number,
            Session = _session,
            Sequence = _progress.Sequence,
            First = $"{worker.Share.First:x16}",
            Position = $"{0:x16}",
        };
        return joined;
    }

    /// <summary>Returns the restore once it is complete, or once every other worker satisfies a condition.</summary>
    private async Task<RestoreResponse> WaitAsync(Func<RestoreWorkerInfo, bool> isDone, CancellationToken cancellation)
    {
        var watch = new WorkerWatch(patience, time);
        while (true)
        {
            var restore = await ReportAsync(progress => progress, cancellation);
            if (restore.State == RestoreResponse.Complete) return restore;
            var missing = restore.Workers!.Where(other => other.Number != worker.Number && !isDone(other)).ToList();
            if (missing.Count == 0) return restore;

            // While any share is still being stored, a silent worker has time to be restarted.
            var silent = missing.FindAll(other => watch.IsSilent(other.Number, other.Sequence));
            if (silent.Count == missing.Count) throw WorkersMissing(silent.ConvertAll(other => other.Number), watch.Timeout);
            await watch.PauseAsync(cancellation);
        }
    }

    private async Task<RestoreResponse> ReportAsync(Func<RestoreWorkerInfo, RestoreWorkerInfo> change, CancellationToken cancellation)
    {
        await _reporting.WaitAsync(cancellation);
        try
        {
            _progress = change(_progress) with { Sequence = _progress.Sequence + 1 };
            return await api.ReportAsync(_id, _progress, cancellation);
        }
        finally
        {
            _reporting.Release();
        }
    }

    private async Task<RestoreReport> SendHeartbeatsWhileAsync(Func<Task<RestoreReport>> runAsync, CancellationToken cancellation)
    {
        using var done = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var sending = SendHeartbeatsAsync(done.Token);
        try
        {
            return await runAsync();
        }
        finally
        {
            await done.CancelAsync();
            await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task SendHeartbeatsAsync(CancellationToken done)
    {
        using var timer = new PeriodicTimer(Worker.HeartbeatInterval, time);
        while (await timer.WaitForNextTickAsync(done))
        {
            // If the restore has been replaced, the worker's next step fails too.
            Task heartbeat = ReportAsync(progress => progress, done);
            await heartbeat.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private CliException WorkersMissing(List<int> silent, TimeSpan timeout) => new(
        ExitCode.Unavailable, $"There was no sign of {worker.Describe(silent)} for {Units.Seconds(timeout.TotalSeconds)}.",
        $"All {worker.Count} workers must run at the same time.", Worker.MissingError);
}
