using System.Globalization;

namespace AkkaKv.Cli;

/// <summary>
/// Keeps each backup's summary in the name of an object (FORMAT.md). A lifecycle rule can archive a manifest, but a listing still shows the
/// label, so retention knows the backup's cluster and parent. Only object stores have labels.
/// </summary>
internal sealed class BackupLabels(BackupRepository repository)
{
    private const string Folder = "labels";
    private const string Full = "full";
    private const string Complete = "complete";
    private const string Partial = "partial";
    private const int ParallelWrites = 8;

    /// <summary>The labeled backups by ID. A label can outlive its backup.</summary>
    public async Task<Dictionary<string, BackupSummary>> ReadAsync(CancellationToken cancellation) =>
        (await ListAsync(cancellation)).Select(label => label.Backup).DistinctBy(backup => backup.Id).ToDictionary(backup => backup.Id);

    /// <summary>Labels the readable backups that lack a label, and deletes the labels of deleted ones.</summary>
    public async Task UpdateAsync(IBackupLock held, CancellationToken cancellation)
    {
        if (!repository.Target.IsObjectStore) return;
        var ids = (await repository.ListIdsAsync(cancellation)).ToHashSet();
        var labels = await ListAsync(cancellation);
        foreach (var (name, _) in labels.Where(label => !ids.Contains(label.Backup.Id)))
        {
            held.EnsureHeld();
            await repository.Target.DeleteAsync(name, cancellation);
        }

        await Parallel.ForEachAsync(
            ids.Except(labels.Select(label => label.Backup.Id)),
            new ParallelOptions { MaxDegreeOfParallelism = ParallelWrites, CancellationToken = cancellation },
            WriteAsync);
    }

    private static string NameOf(BackupSummary backup) => string.Create(
        CultureInfo.InvariantCulture,
        $"{Folder}/{backup.Id}.{backup.ClusterId:N}.{backup.ParentId ?? Full}.{(backup.PartialReason is null ? Complete : Partial)}"
        + $".{backup.StartedAt.UtcTicks}.{backup.CompletedAt.UtcTicks}.{backup.Keys}.{backup.StoredBytes}");

    /// <summary>Returns null for a name that this format does not use.</summary>
    private static BackupSummary? Parse(string name)
    {
        var fields = name[(Folder.Length + 1)..].Split('.');
        if (fields is not [var id, var cluster, var parent, (Complete or Partial) and var state, .. var rest]
            || !BackupId.IsValid(id)
            || !Guid.TryParseExact(cluster, "N", out var clusterId)
            || (parent != Full && !BackupId.IsValid(parent))
            || Array.ConvertAll(rest, NumberOf) is not [{ } startedAt, { } completedAt, { } keys, { } bytes]
            || Math.Max(startedAt, completedAt) > DateTimeOffset.MaxValue.UtcTicks)
        {
            return null;
        }

        return new BackupSummary(id)
        {
            ClusterId = clusterId,
            ParentId = parent == Full ? null : parent,
            PartialReason = state == Partial ? "it is partial; its archived manifest has the details" : null,
            StartedAt = new DateTimeOffset(startedAt, TimeSpan.Zero),
            CompletedAt = new DateTimeOffset(completedAt, TimeSpan.Zero),
            Keys = keys,
            StoredBytes = bytes,
        };
    }

    private static long? NumberOf(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private async Task<List<(string Name, BackupSummary Backup)>> ListAsync(CancellationToken cancellation)
    {
        List<(string, BackupSummary)> labels = [];
        foreach (var listed in await repository.Target.ListAsync(Folder, cancellation))
        {
            if (Parse(listed.Name) is { } backup) labels.Add((listed.Name, backup));
        }

        return labels;
    }

    private async ValueTask WriteAsync(string id, CancellationToken cancellation)
    {
        try
        {
            // Some services take an empty object for a folder.
            if (await repository.ReadManifestAsync(id, cancellation) is { } manifest)
                await repository.Target.WriteAsync(NameOf(BackupSummary.Of(manifest)), "\n"u8.ToArray(), cancellation);
        }
        catch (CliException e) when (BackupRepository.IsManifestUnusable(e))
        {
            // Retention never deletes a backup of which it knows nothing, and reports it.
        }
    }
}
