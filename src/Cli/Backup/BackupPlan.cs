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

    /// <summary>The tokens that this process downloads.</summary>
    public TokenSpan Span { get; init; } = TokenSpan.All;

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
        var checkpoint = cluster.Local is null ? await repository.ReadCheckpointAsync(cancellation) : null;
        if (checkpoint is not null && !(CanContinue(checkpoint, cluster, ids) && IsWorthResuming(checkpoint, cluster, now)))
            checkpoint = null;
        var parent = isFull ? null : await BackupParent.FindAsync(repository, ids, cluster, keep, scrubBytes, warn, cancellation);
        // Resuming would give up the parent's hashes too, and so read all of the remaining data.
        if (checkpoint is { ParentId: not null } && !HasValidHashes(checkpoint, cluster) && HasValidHashes(parent?.Previous, cluster))
            checkpoint = null;
        if (checkpoint is not null && checkpoint.ParentId == parent?.Chain.Manifest.Id)
            return await ResumeAsync(repository, checkpoint, parent, cluster, cancellation);

        if (checkpoint is { ParentId: null })
            warn($"The unfinished full backup {checkpoint.Id} is discarded, because this run does not have --full.");
        return After(ids, parent, cluster);
    }

    /// <summary>A new backup that follows those in a target.</summary>
    public static BackupPlan After(IReadOnlyList<string> ids, BackupParent? parent, ClusterMetadata cluster) =>
        Begin(BackupId.After(ids, cluster.Time), cluster.Ring.ClusterId, parent, cluster);

    /// <summary>Continues an unfinished backup from those of its segments that are intact.</summary>
    public static async Task<BackupPlan> ResumeAsync(
        BackupRepository repository, BackupManifest checkpoint, BackupParent? parent, ClusterMetadata cluster,
        CancellationToken cancellation)
    {
        var intact = await checkpoint.Segments.ToAsyncEnumerable()
            .Where((segment, token) => IsIntactAsync(repository, checkpoint.Id, segment, token))
            .ToListAsync(cancellation);
        var resumed = checkpoint with { Segments = intact, HashEpoch = HashEpochAfter(checkpoint, cluster) };
        return new BackupPlan(resumed, parent, IsResumed: true);
    }

    /// <summary>True if an unfinished backup is of this cluster, and would be the target's latest.</summary>
    public static bool CanContinue(BackupManifest checkpoint, ClusterMetadata cluster, IReadOnlyList<string> ids) =>
        checkpoint.ClusterId == cluster.Ring.ClusterId
        && checkpoint.DecodeRing().Generation == cluster.Ring.Generation
        && ids.All(id => BackupId.Order.Compare(id, checkpoint.Id) < 0);

    /// <summary>False if an interrupted backup is too old, or if starting over would make it complete.</summary>
    public static bool IsWorthResuming(BackupManifest checkpoint, ClusterMetadata cluster, DateTimeOffset now) =>
        now - checkpoint.CheckpointedAt <= ResumeWindow
        && (RestoreOverlap.ReasonOf(checkpoint, cluster.Restore) is null || RestoreOverlap.ReasonOf(cluster.Restore) is not null);

    /// <summary>A new backup that replaces this one, with the same sequence number, parent and scope.</summary>
    public BackupPlan Restarted(ClusterMetadata cluster) =>
        Begin(BackupId.At(Checkpoint.Id, cluster.Time), Checkpoint.ClusterId, Parent, cluster with { Local = Checkpoint.Local });

    /// <summary>The ranges of the span that remain, split into equal slices for parallel downloads.</summary>
    public IEnumerable<TokenSpan> Remaining(int slices)
    {
        foreach (var slice in Span.Split(slices))
        {
            // One past the last token does not fit in 64 bits.
            UInt128 next = slice.First;
            foreach (var done in Checkpoint.Segments.Where(done => slice.Overlaps(done.First, done.Last)))
            {
                if (next < done.First) yield return new TokenSpan((ulong)next, done.First - 1);
                next = (UInt128)done.Last + 1;
            }

            if (next <= slice.Last) yield return new TokenSpan((ulong)next, slice.Last);
        }
    }

    private static BackupPlan Begin(string id, Guid clusterId, BackupParent? parent, ClusterMetadata cluster)
    {
        cluster.RequireId(clusterId);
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

    private static string? HashEpochAfter(BackupManifest? previous, ClusterMetadata cluster) =>
        HasValidHashes(previous, cluster) ? previous!.HashEpoch : Guid.NewGuid().ToString("N");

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
