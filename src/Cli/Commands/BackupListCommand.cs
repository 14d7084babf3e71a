using System.CommandLine;
using System.Text.Json;
using Spectre.Console;

namespace AkkaKv.Cli;

internal static class BackupListCommand
{
    public static Command Create(Terminal terminal, BackupEnvironment environment)
    {
        var location = BackupCommand.TargetArgument();
        var json = new Option<bool>("--json") { Description = "Print JSON" };
        var command = new Command("list", "List the backups in a target. This needs no running cluster.") { location, json };
        var key = new BackupKeyOption(command);
        command.SetAction(async (parsed, cancellation) =>
        {
            using var target = environment.OpenTarget(parsed.GetRequiredValue(location));
            var repository = new BackupRepository(target, key.Read(parsed));
            var backups = await BackupSummary.ListAsync(repository, checksFiles: true, cancellation);
            var shared = await (await WorkerFiles.ListAsync(repository, cancellation)).ReadPlanAsync(cancellation);
            var unfinished = (shared ?? await repository.ReadCheckpointAsync(cancellation))?.Id;
            if (backups.Any(backup => backup.Id == unfinished)) unfinished = null;
            if (parsed.GetValue(json)) terminal.WriteJsonLine(writer => WriteJson(writer, backups, unfinished));
            else Print(backups, unfinished, target.Location, terminal);
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static void Print(IReadOnlyList<BackupSummary> backups, string? unfinished, string location, Terminal terminal)
    {
        if (backups.Count == 0) terminal.WriteLine($"{location} contains no backups.");
        else terminal.OutputConsole().Write(TableOf(backups));
        if (unfinished is not null) terminal.WriteLine($"Backup {unfinished} is still running or was interrupted.");
        foreach (var problem in backups.Select(backup => backup.Problem).OfType<string>()) terminal.Warn(problem);
        BackupCommand.WarnOfPartial(backups, terminal);
    }

    private static Table TableOf(IReadOnlyList<BackupSummary> backups)
    {
        var table = new Table().Border(TableBorder.Rounded).AddColumns("ID", "Type", "Cluster", "Completed", "Duration", "Keys", "Size");
        foreach (var column in table.Columns.Skip(4)) column.RightAligned();
        foreach (var backup in backups)
        {
            var type = backup.Problem is not null ? "[red]damaged[/]"
                : backup.PartialReason is not null ? "[yellow]partial[/]"
                : backup.IsArchived ? "archived"
                : backup.ParentId is null ? "full"
                : "incremental";
            var duration = Units.Seconds(Math.Max(0, (backup.CompletedAt - backup.StartedAt).TotalSeconds));
            var completed = Units.MomentRoundedUp(backup.CompletedAt);
            if (backup.ClusterId?.ToString()[..8] is not { } cluster) table.AddRow(backup.Id, type);
            else table.AddRow(backup.Id, type, cluster, completed, duration, $"{backup.Keys:N0}", Units.Bytes(backup.StoredBytes));
        }

        return table;
    }

    private static void WriteJson(Utf8JsonWriter writer, IReadOnlyList<BackupSummary> backups, string? unfinished)
    {
        writer.WriteStartObject();
        BackupCommand.WriteArray(writer, "backups", backups, backup =>
        {
            writer.WriteStartObject();
            BackupCommand.WriteProperties(writer, backup);
            writer.WriteEndObject();
        });
        if (unfinished is not null) writer.WriteString("unfinished", unfinished);
        writer.WriteEndObject();
    }
}
