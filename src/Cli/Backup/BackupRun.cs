using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Executes a plan: downloads the remaining ranges, checkpoints the progress and commits the manifest.</summary>
/// <remarks>
/// Files are durable before a checkpoint or manifest lists them, and are named after their content, so rewriting one is harmless. A backup
/// exists only once its manifest does, so a run can be killed at any point.
/// </remarks>
/// <param name="source">The cluster.</param>
/// <param name="repository">The target.</param>
/// <param name="held">The target's lock.</param>
/// <param name="plan">The backup.</param>
/// <param name="time">The clock.</param>
internal sealed class BackupRun(IBackupSource source, BackupRepository repository, IBackupLock held, BackupPlan plan, TimeProvider time)
{
    private const int ParallelDownloads = 4;

    private static readonly TimeSpan FinalCheckpointTimeout = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly List<BackupSegment> _segments = [.. plan.Checkpoint.Segments];
    private ulong _highestRevision = plan.Checkpoint.HighestRevision;
    private long _checkpointedAt = time.GetTimestamp();
    private bool _isCheckpointing;

    public BackupProgress Progress { get; } = new();

    /// <summary>Returns the committed manifest. After a failure, the next run resumes from the stored segments.</summary>
    public async Task<BackupManifest> RunAsync(CancellationToken cancellation)
    {
        foreach (var segment in _segments) Progress.Add(segment.First, segment.Last, segment.Keys, segment.KeyBytes);
        await CheckpointAsync(cancellation);
        try
        {
            await Parallel.ForEachAsync(
                plan.Remaining(ParallelDownloads),
                new ParallelOptions { MaxDegreeOfParallelism = ParallelDownloads, CancellationToken = cancellation },
                async (range, token) => await new RangeDownload(source, repository, plan, Progress, time)
                    .RunAsync(range.First, range.Last, (segment, revision) => OnStoredAsync(segment, revision, token), token));
            return await CommitAsync(cancellation);
        }
        catch
        {
            // If this fails too, the previous checkpoint remains valid.
            using var timeout = new CancellationTokenSource(FinalCheckpointTimeout, time);
            await CheckpointAsync(timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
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
        held.EnsureHeld();
        // An earlier release would resume the checkpoint of a local backup, and commit it as a complete one.
        if (plan.Checkpoint.Local is not null) return;
        await repository.WriteCheckpointAsync(Current() with { CheckpointedAt = time.GetUtcNow() }, cancellation);
    }

    private async Task<BackupManifest> CommitAsync(CancellationToken cancellation)
    {
        await new BackupHold(source, time).RenewAsync(plan.Checkpoint, cancellation);
        // Store the newer ring. The first one may have come from a node that had not yet received the latest change.
        var cluster = await source.DescribeAsync(plan.Checkpoint, cancellation);
        var manifest = Current();
        if (manifest.Local?.Mode == LocalBackupModes.Unconfirmed && cluster.Ring.Features.Contains(NodeFeature.Transactions))
            manifest = await WithoutTornCollectionsAsync(manifest, cancellation);
        manifest = manifest with
        {
            CompletedAt = cluster.Time,
            CheckpointedAt = null,
            SnapshotId = 0,
            PartialReason = PartialReasonOf(manifest, cluster),
        };
        if (cluster.Ring.Epoch > manifest.DecodeRing().Epoch) manifest = manifest with { Ring = cluster.EncodedRing };
        if (await repository.FindIncompleteAsync(manifest, cancellation) is [_, ..])
        {
            throw new CliException(
                ExitCode.Failed, $"Files of the new backup have disappeared from {repository.Target.Location}.",
                "Check that nothing else deletes them, and run the backup again to resume it.", "TargetFailed");
        }

        held.EnsureHeld();
        await repository.WriteManifestAsync(manifest, cancellation);
        return manifest;
    }

    /// <summary>Reads the whole chain, because a changed page can tear a collection whose other keys are inherited.</summary>
    private async Task<BackupManifest> WithoutTornCollectionsAsync(BackupManifest backup, CancellationToken cancellation)
    {
        var chain = new BackupChain(repository, [backup, .. plan.Parent?.Chain.Manifests ?? []]);
        var torn = new TornCollections();
        await foreach (var row in chain.ReadAsync(0, ulong.MaxValue, cancellation).SelectMany(entry => entry.Rows)) torn.Add(row);
        if (torn.Keys is not [_, ..] keys) return backup;
        return backup with
        {
            Segments = await new KeyOmission(repository, chain).RunAsync(keys, cancellation),
            Local = backup.Local! with { OmittedKeys = keys },
        };
    }

    private static string? PartialReasonOf(BackupManifest backup, ClusterMetadata cluster)
    {
        var restore = RestoreOverlap.ReasonOf(backup, cluster.Restore);
        if (backup.Local is not { } local) return restore;
        var hasStrongKeys = cluster.Ring.Features.Contains(NodeFeature.Transactions)
            || cluster.Ring.ConflictRules.Any(rule => rule.Policy == ConflictPolicy.Strong);
        var reason = local.Describe(backup.StartedAt, hasStrongKeys);
        return restore is null ? reason : $"{reason}. In addition, {restore}";
    }

    private BackupManifest Current()
    {
        lock (_gate)
            return plan.Checkpoint with { Segments = [.. _segments.OrderBy(done => done.First)], HighestRevision = _highestRevision };
    }
}
