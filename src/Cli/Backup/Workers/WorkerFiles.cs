using System.Globalization;

namespace AkkaKv.Cli;

/// <summary>A listing of the files through which workers share a backup (FORMAT.md).</summary>
/// <remarks>Each name includes the backup's start time, so the files of a replaced backup are never taken for the new one's.</remarks>
/// <param name="repository">The target.</param>
/// <param name="files">The time at which each file was last written.</param>
internal sealed class WorkerFiles(BackupRepository repository, Dictionary<string, DateTimeOffset> files)
{
    private const string Folder = "workers";
    private const string PlanSuffix = ".plan";

    /// <summary>Compares the target's clock with the local one, which affects only whether a run waits.</summary>
    private static readonly TimeSpan ActivePeriod = TimeSpan.FromSeconds(30);

    public static async Task<WorkerFiles> ListAsync(BackupRepository repository, CancellationToken cancellation)
    {
        var listed = await repository.Target.ListAsync(Folder, cancellation);
        var own = listed.Where(file => IsOwn(file.Name)).DistinctBy(file => file.Name);
        return new WorkerFiles(repository, own.ToDictionary(file => file.Name, file => file.Modified));
    }

    public static string PlanOf(BackupManifest backup) => $"{PrefixOf(backup)}{PlanSuffix}";

    public static string HeartbeatOf(BackupManifest backup, int worker) => NameOf(backup, worker, "alive");

    public static string CheckpointOf(BackupManifest backup, int worker) => NameOf(backup, worker, "pending");

    public static string ShareOf(BackupManifest backup, int worker) => NameOf(backup, worker, "stored");

    /// <summary>Returns null if the file does not exist.</summary>
    public DateTimeOffset? TimeOf(string name) => files.TryGetValue(name, out var time) ? time : null;

    public bool HasPlanOf(BackupManifest backup) => files.ContainsKey(PlanOf(backup));

    /// <summary>The unfinished shared backup, if any. Its checkpoint time is that of its workers' last activity.</summary>
    public async Task<BackupManifest?> ReadPlanAsync(CancellationToken cancellation)
    {
        var name = files.Keys.Where(name => name.EndsWith(PlanSuffix, StringComparison.Ordinal)).MaxBy(name => files[name]);
        return name is not null && await repository.ReadUnfinishedAsync(name, cancellation) is { } backup && PlanOf(backup) == name
            ? backup with { CheckpointedAt = files.Values.Max() }
            : null;
    }

    /// <summary>True if a worker of the backup has recently sent a heartbeat.</summary>
    public bool IsActive(BackupManifest backup, DateTimeOffset now) =>
        Enumerable.Range(1, Math.Min(backup.Workers, Worker.Limit)).Any(worker => now - TimeOf(HeartbeatOf(backup, worker)) < ActivePeriod);

    /// <summary>The error for a run that cannot join an active backup.</summary>
    public CliException InUse(BackupManifest backup) => new(
        ExitCode.Unavailable, $"{backup.Workers} workers are writing backup {backup.Id} to {repository.Target.Location}.",
        $"Wait for them to finish. If they were killed, try again in {ActivePeriod.TotalSeconds} s.", "TargetLocked");

    /// <summary>Deletes the listed files, the plans first.</summary>
    public async Task DeleteAsync(IBackupLock held, CancellationToken cancellation)
    {
        foreach (var name in files.Keys.OrderByDescending(name => name.EndsWith(PlanSuffix, StringComparison.Ordinal)))
        {
            held.EnsureHeld();
            await repository.Target.DeleteAsync(name, cancellation);
        }
    }

    private static bool IsOwn(string name) =>
        name[(Folder.Length + 1)..].Split('.') is [var start, .., "plan" or "alive" or "pending" or "stored"]
        && start.All(char.IsAsciiDigit);

    private static string PrefixOf(BackupManifest backup) =>
        string.Create(CultureInfo.InvariantCulture, $"{Folder}/{backup.StartedAt.UtcTicks}");

    private static string NameOf(BackupManifest backup, int worker, string kind) =>
        string.Create(CultureInfo.InvariantCulture, $"{PrefixOf(backup)}.{worker}.{kind}");
}
