using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>The starting point of a run: a new backup or an interrupted one, and the chain on which it builds.</summary>
/// <param name="Checkpoint">The backup, with the segments that are already stored.</param>
/// <param name="Parent">What it builds on; null for a full backup.</param>
/// <param name="IsResumed">True if the backup began in an earlier run.</param>
internal sealed record BackupPlan(BackupManifest Checkpoint, BackupParent? Parent, bool IsResumed)
{
    /// <summary>A backup that was interrupted longer ago is abandoned, so that a daily job does not finish yesterday's backup.</summary>
    public static readonly TimeSpan ResumeWindow = TimeSpan.FromHours(6);

    /// <summary>Chooses the plan. The caller must hold the target's lock.</summary>
    /// <param name="repository">The target.</param>
    /// <param name="cluster">The cluster.</param>
    /// <param name="isFull">True if the backup must not build on another one.</param>
    /// <param name="keep">The number of backups to keep; null for all.</param>
    /// <param name="scrubBytes">See <see cref="ChainScrub.LimitBytes"/>.</param>
    /// <param name="now">The local time.</param>
    /// <param name="warn">Receives a message if the previous backup is damaged or discarded.</param>
    /// <param name="cancellation">Cancels the reads.</param>
    public static async Task<BackupPlan> ChooseAsync(
        BackupRepository repository, ClusterMetadata cluster, bool isFull, int? keep, long? scrubBytes, DateTimeOffset now,
        Action<string> warn, CancellationToken cancellation)
    {
        var ids = await repository.ListIdsAsync(cancellation);
        await repository.CheckKeyAsync(ids, cancellation);
        var checkpoint = cluster.Local is null && await repository.ReadCheckpointAsync(cancellation) is { } found
            && found.ClusterId == cluster.Ring.ClusterId
            && found.DecodeRing().Generation == cluster.Ring.Generation
            && now - found.CheckpointedAt <= ResumeWindow
            // Start over if that makes a partial backup complete.
            && (RestoreOverlap.ReasonOf(found, cluster.Restore) is null || RestoreOverlap.ReasonOf(cluster.Restore) is not null)
            && ids.All(id => BackupId.Order.Compare(id, found.Id) < 0)
                ? found
                : null;
        var parent = isFull ? null : await BackupParent.FindAsync(repository, ids, cluster, keep, scrubBytes, warn, cancellation);
        // Resuming would give up the parent's hashes too, and so read all of the remaining data.
        if (checkpoint is { ParentId: not null } && !HasValidHashes(checkpoint, cluster) && HasValidHashes(parent?.Previous, cluster))
            checkpoint = null;
        if (checkpoint is not null && checkpoint.ParentId == parent?.Chain.Manifest.Id)
        {
            var intact = await checkpoint.Segments.ToAsyncEnumerable()
                .Where((segment, token) => IsIntactAsync(repository, checkpoint.Id, segment, token))
                .ToListAsync(cancellation);
            checkpoint = checkpoint with { Segments = intact, HashEpoch = HashEpochAfter(checkpoint, cluster) };
            return new BackupPlan(checkpoint, parent, IsResumed: true);
        }

        if (checkpoint is { ParentId: null })
            warn($"The unfinished full backup {checkpoint.Id} is discarded, because this run does not have --full.");
        return Begin(BackupId.After(ids, cluster.Time), cluster.Ring.ClusterId, parent, cluster);
    }

    /// <summary>A new backup that replaces this one, with the same sequence number, parent and scope.</summary>
    public BackupPlan Restarted(ClusterMetadata cluster) =>
        Begin(BackupId.At(Checkpoint.Id, cluster.Time), Checkpoint.ClusterId, Parent, cluster with { Local = Checkpoint.Local });

    /// <summary>The inclusive token ranges that remain, split into equal slices for parallel downloads.</summary>
    public IEnumerable<(ulong First, ulong Last)> Remaining(int slices)
    {
        var (end, next) = (UInt128.One << 64, UInt128.Zero);
        var width = end / (uint)slices;
        foreach (var (first, after) in Checkpoint.Segments.Select(done => ((UInt128)done.First, (UInt128)done.Last + 1)).Append((end, end)))
        {
            while (next < first)
            {
                var until = UInt128.Min(first, ((next / width) + 1) * width);
                yield return ((ulong)next, (ulong)(until - 1));
                next = until;
            }

            next = after;
        }
    }

    private static BackupPlan Begin(string id, Guid clusterId, BackupParent? parent, ClusterMetadata cluster)
    {
        if (cluster.Ring.ClusterId != clusterId)
            throw new CliException(ExitCode.Failed, "A server belongs to another cluster.", "Use one cluster's servers.", "WrongCluster");
        var backup = new BackupManifest
        {
            Id = id,
            ParentId = parent?.Chain.Manifest.Id,
            Level = parent?.Level ?? 0,
            HashEpoch = HashEpochAfter(parent?.Previous, cluster),
            ScrubbedTo = parent?.ScrubbedTo,
            ClusterId = clusterId,
            StartedAt = cluster.Time,
            Local = cluster.Local,
            LastRestoreId = cluster.Restore?.Id,
            PartialReason = RestoreOverlap.ReasonOf(cluster.Restore),
            HighestRevision = Math.Max(cluster.MinimumFencingToken, parent?.Previous.HighestRevision ?? 0),
            Ring = cluster.EncodedRing,
            Segments = [],
        };
        return new BackupPlan(backup, parent, IsResumed: false);
    }

    private static string? HashEpochAfter(BackupManifest? previous, ClusterMetadata cluster)
    {
        if (cluster.Uptime is null) return null;
        return HasValidHashes(previous, cluster) ? previous!.HashEpoch : Guid.NewGuid().ToString("N");
    }

    /// <summary>
    /// A record's hash covers its version but not its value, and a cluster whose data directories are put back can issue a version again.
    /// That requires stopping every node, and removes the marks of all later backups.
    /// </summary>
    private static bool HasValidHashes(BackupManifest? backup, ClusterMetadata cluster)
    {
        if (backup is not { HashEpoch: { } epoch } || backup.DecodeRing().Generation != cluster.Ring.Generation) return false;
        var hasKeptRunning = cluster.Time - cluster.Uptime < backup.StartedAt;
        return hasKeptRunning || cluster.Marks.Contains(BackupMarks.Of(epoch, backup.Id));
    }

    private static async ValueTask<bool> IsIntactAsync(
        BackupRepository repository, string id, BackupSegment segment, CancellationToken cancellation)
    {
        try
        {
            await SegmentCheck.RunAsync(repository, id, segment, cancellation);
            return true;
        }
        catch (CliException e) when (BackupRepository.IsUnreadable(e))
        {
            return false;
        }
    }
}
