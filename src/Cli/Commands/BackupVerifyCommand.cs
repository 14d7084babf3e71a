using System.CommandLine;

namespace AkkaKv.Cli;

internal static class BackupVerifyCommand
{
    private const string Description =
        "Check backups for truncation and corruption. Reads every byte, and needs no running cluster. Exits with 1 if it finds damage, "
        + "or cannot read an archived backup.";

    public static Command Create(Terminal terminal, BackupEnvironment environment)
    {
        var location = BackupCommand.TargetArgument();
        var id = new Option<string?>("--id") { Description = "Check only this backup and those it builds on", HelpName = "ID" };
        var json = new Option<bool>("--json") { Description = "Print JSON" };
        var command = new Command("verify", Description) { location, id, json };
        var key = new BackupKeyOption(command);
        command.SetAction(async (parsed, cancellation) =>
        {
            using var target = environment.OpenTarget(parsed.GetRequiredValue(location));
            var repository = new BackupRepository(target, key.Read(parsed));
            var backups = parsed.GetValue(id) is { } one
                ? [.. (await repository.OpenAsync(one, cancellation)).Manifests.Reverse().Select(BackupSummary.Of)]
                : await BackupSummary.ListAsync(repository, checksFiles: false, cancellation);
            if (backups.Count == 0) throw repository.NoBackups();

            var (total, done) = (Math.Max(1, backups.Sum(backup => backup.StoredBytes)), 0L);
            var verifier = new BackupVerifier(repository, backups, bytes => Interlocked.Add(ref done, bytes));
            var verifying = backups.ToAsyncEnumerable().Select(verifier.VerifyAsync).ToListAsync(cancellation).AsTask();
            await BackupDisplay.FollowAsync(
                terminal, parsed.GetValue(json), verifying, () => ((double)done / total, $"{Units.Bytes(done)} checked"));
            var results = await verifying;
            if (parsed.GetValue(json)) PrintJson(results, terminal);
            else Print(results, repository, terminal);
            return (int)(results.TrueForAll(IsIntact) ? ExitCode.Success : ExitCode.Failed);
        });
        return command;
    }

    private static bool IsIntact(BackupSummary backup) => backup is { Problem: null, IsArchived: false };

    private static void Print(List<BackupSummary> results, BackupRepository repository, Terminal terminal)
    {
        foreach (var backup in results)
        {
            var state = backup.IsArchived ? "archived, and was not checked" : "intact";
            terminal.WriteLine(backup.Problem ?? $"Backup {backup.Id} is {state}.");
        }

        BackupCommand.WarnOfPartial(results, terminal);
        if (results.Find(backup => backup is { Problem: null, IsArchived: true }) is not { } oldest) return;
        var failure = repository.Archived(oldest.Id);
        terminal.Warn(failure.Message, $"{failure.NextStep} To check only a newer backup, use --id.");
    }

    private static void PrintJson(List<BackupSummary> results, Terminal terminal) => terminal.WriteJsonLine(writer =>
    {
        writer.WriteStartObject();
        writer.WriteBoolean("intact", results.TrueForAll(IsIntact));
        BackupCommand.WriteArray(writer, "backups", results, backup =>
        {
            writer.WriteStartObject();
            BackupCommand.WriteProperties(writer, backup);
            writer.WriteEndObject();
        });
        writer.WriteEndObject();
    });
}
