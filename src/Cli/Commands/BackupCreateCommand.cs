using System.CommandLine;
using AkkaKv.Node;

namespace AkkaKv.Cli;

internal static class BackupCreateCommand
{
    private const string Description =
        "Create a backup. It contains every write that was acknowledged before it began. If the command can take "
        + "only a partial backup, as when a rack or another data center is down, it states what that may lack and exits with 7. "
        + "If the target has an earlier backup of the cluster, only the changes are copied. "
        + "An interrupted backup resumes when you run the command again.";

    public static Command Create(Terminal terminal, BackupEnvironment environment)
    {
        var location = BackupCommand.TargetArgument();
        var keep = IntegerOption.Create(
            "--keep", "Delete older backups, except this many intact ones and those they build on", 1, 100_000, 0);
        keep.DefaultValueFactory = null;
        var full = new Option<bool>("--full") { Description = "Store all keys, without building on an earlier backup" };
        var partial = new Option<bool>("--allow-partial") { Description = "Exit with 0 instead of 7 if the backup is partial" };
        var strict = new Option<bool>("--strict") { Description = "Exit with 1 instead of 7 if the backup is partial, also with --local" };
        var scrub = new Option<string?>("--scrub")
        {
            Description = "How much of the earlier backups to read and check in this run, such as 1GiB or 0 "
                + "[default: 32MiB in a bucket; in a directory, enough to cover them every 12 hours]",
            HelpName = "SIZE",
        };
        var local = new Option<bool>("--local") { Description = "Take a partial backup from the server's data center if another is slow" };
        var workerOption = Worker.Option("backup");
        var command = new Command("create", Description) { location, keep, full, partial, strict, local, scrub, workerOption };
        var key = new BackupKeyOption(command);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(60), "Timeout for each request, including retries");

        command.SetAction(async (parsed, cancellation) =>
        {
            if (parsed.GetValue(partial) && parsed.GetValue(strict))
                throw CliException.Usage("--allow-partial and --strict cannot be combined.");
            var scrubBytes = ScrubBytesOf(parsed.GetValue(scrub));
            var worker = Worker.Parse(parsed.GetValue(workerOption));
            using var target = environment.OpenTarget(parsed.GetRequiredValue(location));
            using var connection = client.Connect(parsed, terminal);
            var repository = new BackupRepository(target, key.Read(parsed));
            var source = new BackupClient(connection, client.TimeoutOf(parsed)) { PrefersLocal = parsed.GetValue(local) };
            int? kept = parsed.GetValue(keep) is > 0 and var count ? count : null;
            var report = new Report(terminal, client.IsJson(parsed));

            var cluster = await source.DescribeAsync(backup: null, cancellation);
            if (source.PrefersLocal && !cluster.SpansDataCenters) throw NoLocalBackups();
            var planner = worker is null ? null : new SharedPlanner(source, repository, worker, terminal.Time, report.Warn)
            {
                IsFull = parsed.GetValue(full),
                Keep = kept,
                ScrubBytes = scrubBytes,
            };
            await using var shared = worker is null ? null : new SharedBackup(
                source, repository, worker, planner!, terminal.Time, report.Warn)
            {
                Timeout = client.TimeoutOf(parsed),
                FollowAsync = report.FollowAsync,
            };
            await using var ownLock = shared is null ? await target.LockAsync(cancellation) : null;
            if (ownLock is not null) await DiscardSharedBackupAsync(repository, ownLock, terminal.Time, cancellation);
            var (manifest, isResumed) = await new LocalFallback(source, report.Warn).RunAsync(
                cluster, current => shared?.RunAsync(current, cancellation) ?? PlanAndRunAsync(current, ownLock!), cancellation);
            if (manifest.PartialReason is { } reason)
                report.Warn($"{BackupSummary.PartialWarning(manifest.Id, reason)} It does not count toward --keep.");

            // Of several workers, the one that has committed the backup cleans up.
            IReadOnlyList<string> deleted = [];
            var isFinished = (ownLock ?? shared!.Held) is not { } held || await FinishAsync(held);
            report.Finished(manifest, isResumed, deleted, target.Location);
            if (!isFinished) return (int)ExitCode.Failed;
            if (manifest.PartialReason is null) return (int)ExitCode.Success;
            if (parsed.GetValue(strict)) return (int)ExitCode.Failed;
            return (int)(parsed.GetValue(partial) || source.PrefersLocal ? ExitCode.Success : ExitCode.Partial);

            async Task<(BackupManifest Manifest, bool IsResumed)> PlanAndRunAsync(ClusterMetadata current, IBackupLock targetLock)
            {
                var first = await BackupPlan.ChooseAsync(
                    repository, current, parsed.GetValue(full), kept, scrubBytes, terminal.Time.GetUtcNow(), report.Warn, cancellation);
                return await new SnapshotBackup(source, terminal.Time, report.Warn).RunAsync(first, async plan =>
                {
                    await new BackupCleanup(source, repository, targetLock, report.Warn).FreeSpaceAsync(plan, cancellation);
                    var run = new BackupRun(source, repository, targetLock, plan, terminal.Time);
                    var running = run.RunAsync(cancellation);
                    await report.FollowAsync(plan, running, run.Progress);
                    return await running;
                }, cancellation);
            }

            // The backup exists now, so later failures must not hide that, unless they show that it is damaged.
            // A backup that has not read all nodes expires no other backup, and does not silence the alert that the last one is old.
            async Task<bool> FinishAsync(IBackupLock targetLock)
            {
                var cleanup = new BackupCleanup(source, repository, targetLock, report.Warn);
                var isClean = await report.TryAsync("old files were not deleted", async () =>
                    deleted = await cleanup.RunAsync(manifest, manifest.CoversAllNodes ? kept : null, cancellation));
                var isRecorded = !manifest.CoversAllNodes || await report.TryAsync(
                    "the cluster's status and metrics were not updated", () => source.RecordAsync(manifest, cancellation));
                return isClean && isRecorded;
            }
        });
        return command;
    }

    /// <summary>A single process replaces the unfinished backup of several workers, unless they are still running.</summary>
    private static async Task DiscardSharedBackupAsync(
        BackupRepository repository, IBackupLock held, TimeProvider time, CancellationToken cancellation)
    {
        var files = await WorkerFiles.ListAsync(repository, cancellation);
        if (await files.ReadPlanAsync(cancellation) is { } backup && files.IsActive(backup, time.GetUtcNow())) throw files.InUse(backup);
        await files.DeleteAsync(held, cancellation);
    }

    private static long? ScrubBytesOf(string? text)
    {
        if (text is null) return null;
        return Quantity.TryBytes(text, out var bytes)
            ? bytes
            : throw CliException.Usage($"--scrub is '{text}', which is not a size.", "For example, use 256MiB, 10GiB or 0.");
    }

    private static CliException NoLocalBackups() => new(
        ExitCode.Failed, "--local needs a cluster with several data centers.",
        "Omit --local to take a complete backup.");

    /// <summary>Prints notices as they occur or, with --json, as part of the result.</summary>
    private sealed class Report(Terminal terminal, bool isJson)
    {
        private readonly List<string> _warnings = [];

        public void Warn(string message)
        {
            if (isJson) _warnings.Add(message);
            else terminal.Warn(message);
        }

        public Task FollowAsync(BackupPlan plan, Task download, BackupProgress progress)
        {
            if (!isJson && plan is { IsResumed: true, Checkpoint: var backup })
                terminal.Error.WriteLine($"Resuming backup {backup.Id}, which began at {Units.Moment(backup.StartedAt)}.");
            return BackupDisplay.FollowAsync(terminal, isJson, download, () => (progress.Fraction, progress.ToString()));
        }

        public async Task<bool> TryAsync(string consequence, Func<Task> step)
        {
            try
            {
                await step();
                return true;
            }
            catch (CliException e) when (e.Error != BackupRepository.DamagedError)
            {
                Warn($"The backup was created, but {consequence}. {e.Message}");
                return false;
            }
        }

        public void Finished(BackupManifest manifest, bool isResumed, IReadOnlyList<string> deleted, string location)
        {
            if (isJson)
            {
                terminal.WriteJsonLine(writer =>
                {
                    writer.WriteStartObject();
                    BackupCommand.WriteProperties(writer, BackupSummary.Of(manifest));
                    writer.WriteBoolean("resumed", isResumed);
                    BackupCommand.WriteArray(writer, "deleted", deleted, writer.WriteStringValue);
                    BackupCommand.WriteArray(writer, "warnings", _warnings, writer.WriteStringValue);
                    writer.WriteEndObject();
                });
                return;
            }

            var type = manifest.PartialReason is not null ? "partial" : manifest.ParentId is null ? "full" : "incremental";
            terminal.WriteLine($"Created {type} backup {manifest.Id} in {location}: "
                + $"{manifest.Keys:N0} {(manifest.Keys == 1 ? "key" : "keys")}, {Units.Bytes(manifest.StoredBytes)} written.");
            var writes = manifest.Local is { } local ? $"write of an ordinary key that data center {local.DataCenter}" : "write";
            if (manifest.Gaps is null)
                terminal.WriteLine($"It contains every {writes} acknowledged before {Units.Moment(manifest.StartedAt)}.");
            if (deleted.Count > 0) terminal.WriteLine($"Deleted {deleted.Count:N0} old {(deleted.Count == 1 ? "backup" : "backups")}.");
        }
    }
}
