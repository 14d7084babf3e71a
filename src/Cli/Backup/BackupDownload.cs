namespace AkkaKv.Cli;

/// <summary>Downloads the ranges of a plan that are not stored yet, and checkpoints the progress. Each instance runs once.</summary>
/// <remarks>
/// Files are durable before a checkpoint lists them, and are named after their content, so rewriting one is harmless. A checkpoint omits
/// the segments that have gaps, so any run that resumes it reads them again.
/// </remarks>
/// <param name="source">The cluster.</param>
/// <param name="repository">The target.</param>
/// <param name="plan">The backup.</param>
/// <param name="writeCheckpoint">Stores a checkpoint.</param>
/// <param name="time">The clock.</param>
internal sealed class BackupDownload(
    IBackupSource source, BackupRepository repository, BackupPlan plan, Func<BackupManifest, CancellationToken, Task> writeCheckpoint,
    TimeProvider time)
{
    private const int ParallelDownloads = 4;

    private static readonly TimeSpan FinalCheckpointTimeout = TimeSpan.FromSeconds(10);

    private readonly PartialFallback _fallback = new(source, plan.Checkpoint);
    private readonly Lock _gate = new();
    private readonly List<BackupSegment> _segments = [.. plan.Checkpoint.Segments];
    private ulong _highestRevision = plan.Checkpoint.HighestRevision;
    private long _checkpointedAt = time.GetTimestamp();
    private bool _isCheckpointing;

    public BackupProgress Progress { get; } = new() { Span = plan.Span };

    /// <summary>Returns the unfinished backup, whose segments cover the plan's span.</summary>
    public async Task<BackupManifest> RunAsync(CancellationToken cancellation)
    {
        foreach (var segment in _segments) Progress.Add(segment.First, segment.Last, segment.Keys, segment.KeyBytes);
        await CheckpointAsync(cancellation);
        try
        {
            await Parallel.ForEachAsync(
                plan.Remaining(ParallelDownloads),
                new ParallelOptions { MaxDegreeOfParallelism = ParallelDownloads, CancellationToken = cancellation },
                async (range, token) => await new RangeDownload(source, repository, plan, Progress, time) { Fallback = _fallback }
                    .RunAsync(range.First, range.Last, (segment, revision) => OnStoredAsync(segment, revision, token), token));
            if (!_fallback.IsUnconfirmed) await CloseGapsAsync(cancellation);
        }
        catch
        {
            await TryCheckpointAsync();
            throw;
        }

        var backup = Current();
        return backup with { Gaps = BackupGaps.Union([backup.Gaps, .. backup.Segments.Select(segment => segment.Gaps)]) };
    }

    /// <summary>Saves the progress after a failure. If this fails too, the previous checkpoint remains valid.</summary>
    public async Task TryCheckpointAsync()
    {
        using var timeout = new CancellationTokenSource(FinalCheckpointTimeout, time);
        await CheckpointAsync(timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Downloads the segments with gaps again, because their nodes may have returned. Stops at the first that keeps one.</summary>
    private async Task CloseGapsAsync(CancellationToken cancellation)
    {
        foreach (var partial in _segments.FindAll(segment => segment.Gaps is not null))
        {
            List<(BackupSegment Segment, ulong Revision)> stored = [];
            var download = new RangeDownload(source, repository, plan, new BackupProgress(), time) { Fallback = _fallback };
            await download.RunAsync(partial.First, partial.Last, AddAsync, cancellation);
            if (stored.Exists(part => part.Segment.Gaps is not null)) return;
            _segments.Remove(partial);
            foreach (var (segment, revision) in stored) await OnStoredAsync(segment, revision, cancellation);

            Task AddAsync(BackupSegment segment, ulong revision)
            {
                stored.Add((segment, revision));
                return Task.CompletedTask;
            }
        }
    }

    private async Task OnStoredAsync(BackupSegment segment, ulong revision, CancellationToken cancellation)
    {
        lock (_gate)
        {
            _segments.Add(segment);
            _highestRevision = Math.Max(_highestRevision, revision);
            // A checkpoint lists all segments, so large backups write them less often.
            if (_isCheckpointing || time.GetElapsedTime(_checkpointedAt).TotalSeconds < 1 + (_segments.Count / 1000.0)) return;
            _isCheckpointing = true;
        }

        await CheckpointAsync(cancellation);
        lock (_gate) (_isCheckpointing, _checkpointedAt) = (false, time.GetTimestamp());
    }

    private async Task CheckpointAsync(CancellationToken cancellation)
    {
        var backup = Current();
        var complete = backup.Segments.Where(segment => segment.Gaps is null);
        await writeCheckpoint(backup with { Segments = [.. complete], Gaps = null, CheckpointedAt = time.GetUtcNow() }, cancellation);
    }

    private BackupManifest Current()
    {
        lock (_gate)
            return plan.Checkpoint with { Segments = [.. _segments.OrderBy(done => done.First)], HighestRevision = _highestRevision };
    }
}
