using System.CommandLine;
using System.Text;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary><c>akkakv backup restore</c></summary>
internal static class BackupRestoreCommand
{
    private const string Description =
        "Restore a backup into a cluster, after verifying it. If a restore is interrupted, run the same command again.";

    public static Command Create(Terminal terminal, BackupEnvironment environment)
    {
        var location = BackupCommand.TargetArgument();
        location.Arity = ArgumentArity.ZeroOrOne;
        var id = new Option<string?>("--id") { Description = "The backup to restore [default: the latest]", HelpName = "ID" };
        var at = new Option<string?>("--at")
        {
            Description = "Restore the last backup that was completed by this time, such as 2026-01-02T03:04:05Z",
            HelpName = "TIME",
        };
        var prefix = new Option<string?>("--prefix") { Description = "Restore only keys with this prefix", HelpName = "TEXT" };
        var overwrite = new Option<bool>("--overwrite")
        {
            Description = "Restore even if the cluster has keys: replace those that are in the backup, and keep the others",
        };
        var skip = new Option<bool>("--missing-only", "--skip-existing")
        {
            Description = "Restore only the keys that the cluster does not have. Lists those that differ, and then exits with 7",
        };
        var allowLoss = AllowLossOption.Create("Exit with 0 instead of 7 if values are skipped, or if the backup is partial");
        var dryRun = new Option<bool>("--dry-run") { Description = "Check the backup and the cluster, and change nothing" };
        var abort = new Option<bool>("--abort") { Description = "End the unfinished restore, and leave its keys. Needs no TARGET." };
        var worker = Worker.Option("restore");
        var command = new Command("restore", Description) { location, id, at, prefix, overwrite, skip, allowLoss, dryRun, abort, worker };
        var key = new BackupKeyOption(command);
        var client = new ClientOptions(command, TimeSpan.FromMinutes(2), "How long to retry each request");
        command.SetAction(async (parsed, cancellation) =>
        {
            var (timeout, isJson) = (client.TimeoutOf(parsed), client.IsJson(parsed));
            var options = new RestoreOptions(PrefixOf(parsed.GetValue(prefix)), environment.ChunkEntries)
            {
                Overwrite = parsed.GetValue(overwrite),
                SkipExisting = parsed.GetValue(skip),
                IsDryRun = parsed.GetValue(dryRun),
                Worker = Worker.Parse(parsed.GetValue(worker)),
            };
            if (options is { Overwrite: true, SkipExisting: true })
                throw CliException.Usage("--overwrite and --missing-only (--skip-existing) cannot be combined.");
            DateTimeOffset? time = parsed.GetValue(at) is { } text ? BackupChoice.ParseTime(text) : null;
            if (time is not null && parsed.GetValue(id) is not null) throw CliException.Usage("--at and --id cannot be combined.");
            using var connection = client.Connect(parsed, terminal);
            if (parsed.GetValue(abort))
            {
                if (options.IsDryRun) throw CliException.Usage("--abort and --dry-run cannot be combined.");
                await AbortAsync(connection, timeout, terminal, isJson, cancellation);
                return (int)ExitCode.Success;
            }

            using var target = environment.OpenTarget(
                parsed.GetValue(location) ?? throw CliException.Usage("TARGET is missing.", "Name the backup directory or bucket."));
            var repository = new BackupRepository(target, key.Read(parsed));
            var backups = parsed.GetValue(id) is null ? await BackupSummary.ListAsync(repository, checksFiles: false, cancellation) : [];
            if (time is not null && backups.Count > 0) backups = BackupChoice.UpTo(backups, parsed.GetValue(at)!);
            var chain = await repository.OpenAsync(parsed.GetValue(id) ?? LatestOf(backups, repository), cancellation);
            var latest = await RestoreApi.ReadLatestAsync(connection, timeout, isOptional: false, cancellation);
            if (backups.Count > 0) BackupChoice.RequireUnambiguous(backups, latest);

            var api = new RestoreApi(connection, chain.Manifest, options, timeout);
            using var conflicts = new ConflictingKeys();
            var report = await new RestoreRun(chain, options, api, terminal, isJson) { Conflicts = conflicts }.RunAsync(cancellation);
            report = report with { Warnings = [.. Warnings(report, chain.Manifest, backups, latest), .. report.Warnings] };
            if (isJson) StreamJson(report, terminal);
            else report.Print(terminal);
            if (!report.Journals.IsWhole) return (int)ExitCode.Failed;
            var isPartial = report.HasSkippedValues || chain.Manifest.PartialReason is not null;
            return (int)(isPartial && !parsed.GetValue(allowLoss) ? ExitCode.Partial : ExitCode.Success);
        });
        return command;
    }

    /// <summary>The line is not buffered, because it can list any number of keys.</summary>
    private static void StreamJson(RestoreReport report, Terminal terminal)
    {
        KvJson.Write(terminal.Output, report.WriteJson);
        terminal.WriteLine("");
    }

    private static string LatestOf(IReadOnlyList<BackupSummary> backups, BackupRepository repository) =>
        backups is [.., var latest] ? latest.Id : throw repository.NoBackups();

    private static IEnumerable<string> Warnings(
        RestoreReport report, BackupManifest manifest, IReadOnlyList<BackupSummary> backups, RestoreResponse latest)
    {
        if (manifest.Keys == 0) yield return "The backup has no keys.";
        if (manifest.PartialReason is { } reason) yield return BackupSummary.PartialWarning(manifest.Id, reason);
        foreach (var unreadable in backups.Where(backup => backup.ClusterId is null))
        {
            var problem = unreadable.Problem ?? $"Backup {unreadable.Id} is archived.";
            yield return $"{problem} It may be from another cluster than the latest backup.";
        }

        // A worker may have found the restore that another one had just begun.
        var isOwn = latest.Workers is not null && UnfinishedRestore.IsNameOf(latest.BackupId, manifest.Id);
        if (UnfinishedRestore.Of(latest) is { } unfinished && !report.IsRepeat && !isOwn)
        {
            yield return $"An earlier restore of backup {unfinished.BackupName} did not finish. Its keys may still be missing, unless "
                + "this restore includes them. See `akkakv status`.";
        }
    }

    private static async Task AbortAsync(
        KvClient connection, TimeSpan timeout, Terminal terminal, bool isJson, CancellationToken cancellation)
    {
        var latest = await RestoreApi.AbortAsync(connection, timeout, cancellation);
        var isAborted = latest.State == RestoreResponse.Aborted;
        if (isJson)
        {
            terminal.WriteJsonLine(json =>
            {
                json.WriteStartObject();
                json.WriteBoolean("aborted", isAborted);
                if (isAborted) json.WriteString("id", latest.BackupId);
                json.WriteEndObject();
            });
            return;
        }

        terminal.WriteLine(isAborted
            ? $"The restore of backup {latest.BackupId} is aborted. The keys and rules that it has already restored remain."
            : "The cluster has no unfinished restore.");
    }

    private static byte[] PrefixOf(string? text) => text is null ? [] : Encoding.UTF8.GetBytes(text) switch
    {
        // An empty prefix often comes from an unset variable, and would select every key.
        [] => throw CliException.Usage("--prefix is empty.", "Omit it to restore all keys."),
        { Length: > KeyArgument.LimitBytes } => throw CliException.Usage($"--prefix is longer than {KeyArgument.LimitBytes:N0} bytes."),
        var bytes => bytes,
    };
}
