using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Checks a downloaded backup against the cluster and the target, and writes its manifest.</summary>
/// <param name="source">The cluster.</param>
/// <param name="repository">The target.</param>
/// <param name="held">The target's lock.</param>
/// <param name="parent">What the backup builds on; null for a full backup.</param>
/// <param name="time">The clock.</param>
internal sealed class BackupCommit(
    IBackupSource source, BackupRepository repository, IBackupLock held, BackupParent? parent, TimeProvider time)
{
    /// <summary>Returns the committed manifest.</summary>
    /// <param name="backup">An unfinished backup whose segments cover all tokens.</param>
    /// <param name="cancellation">Cancels the commit.</param>
    public async Task<BackupManifest> RunAsync(BackupManifest backup, CancellationToken cancellation)
    {
        await new BackupHold(source, time).RenewAsync(backup, cancellation);
        var cluster = await TryConfirmAsync(backup, cancellation);
        if (cluster is null)
        {
            backup = backup with { Gaps = BackupGaps.Union(backup.Gaps, BackupGaps.Unconfirmed) };
            cluster = await source.DescribeAsync(backup: null, cancellation);
            cluster.RequireId(backup.ClusterId);
        }

        var isUnconfirmed = backup.Local?.Mode == LocalBackupModes.Unconfirmed || backup.Gaps is { IsUnconfirmed: true };
        if (isUnconfirmed && cluster.Ring.Features.Contains(NodeFeature.Transactions))
            backup = await WithoutTornCollectionsAsync(backup, cancellation);
        var manifest = backup with
        {
            CompletedAt = cluster.Time,
            CheckpointedAt = null,
            SnapshotId = 0,
            Workers = 0,
            PartialReason = PartialReasonOf(backup, cluster),
        };
        // Store the newer ring. The first one may have come from a node that had not yet received the latest change.
        if (cluster.Ring.Epoch > manifest.DecodeRing().Epoch) manifest = manifest with { Ring = cluster.EncodedRing };
        ManifestCodec.CheckSegments(manifest);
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

    /// <summary>Returns null if the snapshot cannot be confirmed for lack of a majority, or not all ranges have used it.</summary>
    private async Task<ClusterMetadata?> TryConfirmAsync(BackupManifest backup, CancellationToken cancellation)
    {
        if (backup.Gaps is { IsUnconfirmed: true }) return null;
        try
        {
            return await source.DescribeAsync(backup, cancellation);
        }
        catch (CliException e) when (PartialFallback.IsIncomplete(e))
        {
            if (!await new PartialFallback(source, backup).AllowsUnconfirmedAsync(cancellation)) throw;
            return null;
        }
    }

    /// <summary>Reads the whole chain, because a changed page can tear a collection whose other keys are inherited.</summary>
    private async Task<BackupManifest> WithoutTornCollectionsAsync(BackupManifest backup, CancellationToken cancellation)
    {
        var chain = new BackupChain(repository, [backup, .. parent?.Chain.Manifests ?? []]);
        var torn = new TornCollections();
        await foreach (var row in chain.ReadAsync(0, ulong.MaxValue, cancellation).SelectMany(entry => entry.Rows)) torn.Add(row);
        if (torn.Keys is not [_, ..] keys) return backup;
        backup = backup with { Segments = await new KeyOmission(repository, chain).RunAsync(keys, cancellation) };
        return backup.Local is { } local
            ? backup with { Local = local with { OmittedKeys = keys } }
            : backup with { Gaps = backup.Gaps! with { OmittedKeys = keys } };
    }

    private static string? PartialReasonOf(BackupManifest backup, ClusterMetadata cluster)
    {
        var hasStrongKeys = cluster.Ring.Features.Contains(NodeFeature.Transactions)
            || cluster.Ring.ConflictRules.Any(rule => rule.Policy == ConflictPolicy.Strong);
        string?[] reasons =
        [
            backup.Local?.Describe(backup.StartedAt, hasStrongKeys),
            backup.Gaps?.Describe(cluster.Ring.Partitions.Length),
            RestoreOverlap.ReasonOf(backup, cluster.Restore),
        ];
        return string.Join(". In addition, ", reasons.OfType<string>()) is { Length: > 0 } reason ? reason : null;
    }
}
