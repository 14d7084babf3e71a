using System.CommandLine;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary><c>akkakv journal</c></summary>
internal static class JournalCommand
{
    private const string DefaultPrefix = "akka-persistence/";

    private const string RepairDescription =
        "Make a journal with missing rows usable. Each actor keeps the events before its first gap, or continues from a later snapshot, "
        + "and the indexes are rebuilt. Restores and imports do this themselves.";

    private const string TrimDescription = "Free the space that deleted events take in the indexes.";

    public static Command Create(Terminal terminal) => new("journal", "Maintain an Akka.Persistence journal.")
    {
        CreateRepair(terminal),
        CreateTrim(terminal),
    };

    private static Command CreateRepair(Terminal terminal)
    {
        var prefix = PrefixOption();
        var dryRun = new Option<bool>("--dry-run") { Description = "Only check the journal, and exit with 1 if it needs repair" };
        var yes = new Option<bool>("--yes", "-y") { Description = "Repair the journal even if that removes events" };
        var command = new Command("repair", RepairDescription) { prefix, dryRun, yes };
        var client = new ClientOptions(command, TimeSpan.FromSeconds(60), "How long to retry each request");
        command.SetAction(async (parsed, cancellation) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var isJson = client.IsJson(parsed);
            var journals = new JournalConnection(connection, client.TimeoutOf(parsed), terminal, isJson);
            string[] prefixes = [parsed.GetValue(prefix) ?? DefaultPrefix];
            var scope = new RepairScope(RepairMode.Requested);

            var results = await journals.RepairAsync(prefixes, scope with { IsDryRun = true }, cancellation);
            var report = results.Reports[0];
            if (report.Actors == 0 && !report.HasChanges) throw NoJournal(prefixes[0]);
            var hasGaps = report.Actors > report[ActorOutcome.Whole].Count + report[ActorOutcome.Damaged].Count;
            var needsConsent = hasGaps && !parsed.GetValue(yes);
            var isRepaired = !parsed.GetValue(dryRun) && !needsConsent;
            if (isRepaired) results = await journals.RepairAsync(prefixes, scope, cancellation);

            Print(results, terminal, isJson);
            if (needsConsent && !parsed.GetValue(dryRun))
            {
                throw new CliException(
                    ExitCode.Failed, "The repair gives up events permanently, so nothing was changed.",
                    "Make sure that all nodes are up, stop the affected actors and take a backup. Then add --yes.", "NotConfirmed");
            }

            var isUsable = isRepaired ? report[ActorOutcome.Damaged].Count == 0 : !results.HasChanges;
            return (int)(isUsable ? ExitCode.Success : ExitCode.Failed);
        });
        return command;
    }

    private static Command CreateTrim(Terminal terminal)
    {
        var prefix = PrefixOption();
        var command = new Command("trim", TrimDescription) { prefix };
        var client = new ClientOptions(command, TimeSpan.FromSeconds(60), "How long to retry each request");
        command.SetAction(async (parsed, cancellation) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var journals = new JournalConnection(connection, client.TimeoutOf(parsed), terminal, client.IsJson(parsed));
            var trim = await journals.TrimAsync(parsed.GetValue(prefix) ?? DefaultPrefix, cancellation);
            if (client.IsJson(parsed))
            {
                terminal.WriteJsonLine(json =>
                {
                    json.WriteStartObject();
                    json.WriteNumber("indexes", trim.Indexes);
                    json.WriteNumber("removedRows", trim.RemovedRows);
                    json.WriteNumber("remainingRows", trim.RemainingRows);
                    json.WriteEndObject();
                });
            }
            else
            {
                terminal.WriteLine($"Indexes: {trim.Indexes:N0}, rows removed: {trim.RemovedRows:N0}, rows left: {trim.RemainingRows:N0}");
                terminal.WriteLine($"Rows of the last {IndexTrim.MinimumAge.TotalMinutes} minutes are kept.");
            }

            return (int)ExitCode.Success;
        });
        return command;
    }

    private static Option<string?> PrefixOption() =>
        new("--prefix") { Description = $"The journal's key prefix [default: {DefaultPrefix}]", HelpName = "TEXT" };

    private static CliException NoJournal(string prefix) => new(
        ExitCode.Failed, $"No actor has events under the key prefix '{prefix}'.",
        "Pass the journal's key-prefix setting, including its last slash, with --prefix.", "NoJournal");

    private static void Print(JournalResults results, Terminal terminal, bool isJson)
    {
        if (isJson)
        {
            terminal.WriteJsonLine(json =>
            {
                json.WriteStartObject();
                json.WriteBoolean("dryRun", results.IsDryRun);
                results.WriteJson(json);
                json.WriteEndObject();
            });
            return;
        }

        foreach (var line in results.Lines()) terminal.WriteLine(line);
        if (!results.HasChanges) terminal.WriteLine("The journal needs no repair.");
        foreach (var problem in results.Problems()) terminal.Warn(problem);
    }
}
