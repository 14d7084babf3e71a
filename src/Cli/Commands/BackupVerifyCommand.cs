using System.CommandLine;

namespace AkkaKv.Cli;

internal static class BackupVerifyCommand
{
    private const string Description =
        "Check backups for truncation and corruption. Reads every byte, needs no running cluster, and exits with 1 if it finds damage.";

    public static Command Create(Terminal terminal)
    {
        var location = BackupCommand.TargetArgument();
        var id = new Option<string?>("--id") { Description = "Check only this backup and those it builds on", HelpName = "ID" };
        var json = new Option<bool>("--json") { Description = "Print JSON" };
        var command = new Command("verify", Description) { location, id, json };
        command.SetAction(async (parsed, cancellation) =>
        {
            using var target = BackupTarget.Open(parsed.GetRequiredValue(location), terminal.Environment, terminal.Time);
            var repository = new BackupRepository(target);
            var backups = parsed.GetValue(id) is { } one
                ? [.. (await repository.OpenAsync(one, cancellation)).Manifests.Reverse().Select(BackupSummary.Of)]
                : await BackupSummary.ListAsync(repository, cancellation);
            if (backups.Count == 0) throw repository.NoBackups();

            var (total, done) = (Math.Max(1, backups.Sum(backup => backup.StoredBytes)), 0L);
            var verifying = VerifyAsync(repository, backups, bytes => Interlocked.Add(ref done, bytes), cancellation);
            await BackupDisplay.FollowAsync(
                terminal, parsed.GetValue(json), verifying, () => ((double)done / total, $"{Units.Bytes(done)} checked"));
            var results = await verifying;
            if (parsed.GetValue(json)) PrintJson(results, terminal);
            else results.ForEach(backup => terminal.WriteLine(backup.Problem ?? $"Backup {backup.Id} is intact."));
            return (int)(results.All(backup => backup.Problem is null) ? ExitCode.Success : ExitCode.Failed);
        });
        return command;
    }

    /// <summary>Checks parents before their children, so that each data file is read once.</summary>
    private static async Task<List<BackupSummary>> VerifyAsync(
        BackupRepository repository, IReadOnlyList<BackupSummary> backups, Action<long> onBytes, CancellationToken cancellation)
    {
        var results = new List<BackupSummary>();
        foreach (var backup in backups)
        {
            var problem = backup.Problem ?? (results.Any(parent => parent.Id == backup.ParentId && parent.Problem is not null)
                ? $"Backup {backup.Id} needs {backup.ParentId}, which is damaged."
                : await FindProblemAsync(backup.Id));
            results.Add(backup with { Problem = problem });
        }

        return results;

        async Task<string?> FindProblemAsync(string id)
        {
            try
            {
                var chain = await repository.OpenAsync(id, cancellation);
                await chain.VerifyFilesAsync(chain.Manifest, onBytes, cancellation);
                await chain.VerifyDigestsAsync(cancellation);
                return null;
            }
            catch (CliException e) when (e.Error == BackupRepository.DamagedError)
            {
                return e.Message;
            }
        }
    }

    private static void PrintJson(List<BackupSummary> results, Terminal terminal) => terminal.WriteJsonLine(writer =>
    {
        writer.WriteStartObject();
        writer.WriteBoolean("intact", results.All(backup => backup.Problem is null));
        BackupCommand.WriteArray(writer, "backups", results, backup =>
        {
            writer.WriteStartObject();
            BackupCommand.WriteProperties(writer, backup);
            writer.WriteEndObject();
        });
        writer.WriteEndObject();
    });
}
