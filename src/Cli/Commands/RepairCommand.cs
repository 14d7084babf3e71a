using System.CommandLine;
using System.Globalization;
using System.Net;
using AkkaKv.Node;
using Spectre.Console;

namespace AkkaKv.Cli;

internal static class RepairCommand
{
    /// <summary>The maximum number of jobs in the table. The counts and the JSON output include all jobs.</summary>
    private const int MaximumRows = 20;

    private static readonly string[] Actions = ["show", "start", "pause", "resume"];

    public static Command Create(Terminal terminal)
    {
        var command = new Command("repair", "Show or control anti-entropy repair. Each partition has a job that compares its replicas.");
        var action = new Argument<string>("action") { Description = "show, start, pause or resume", DefaultValueFactory = _ => Actions[0] };
        action.AcceptOnlyFromAmong(Actions);
        var partition = new Option<int?>("--partition", "-p") { Description = "This partition only", HelpName = "NUMBER" };
        command.Add(action);
        command.Add(partition);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(30), "How long to wait for each server");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var request = KvRequest.Repair(parsed.GetRequiredValue(action), parsed.GetValue(partition));
            var response = await connection.TryEachServerAsync(request, client.TimeoutOf(parsed), cancellationToken);
            var status = Parse(response);
            client.Show(parsed, terminal, response, console => Print(status, console));
            return (int)(response.IsSuccess ? ExitCode.Success : ExitCode.Unavailable);
        });
        return command;
    }

    private static RepairResponse Parse(KvResponse response)
    {
        // A 503 response that lists jobs means that some of them were unreachable.
        var hasJobs = response.IsSuccess || response.Status == HttpStatusCode.ServiceUnavailable;
        return hasJobs && AdminQuery.Read<RepairResponse>(response) is { Partitions: > 0 } status
            ? status
            : throw AdminQuery.Refusal(response);
    }

    private static void Print(RepairResponse status, IAnsiConsole console)
    {
        var idle = status.Jobs.Count - status.Running - status.Paused - status.Unreachable;
        console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{status.Jobs.Count} of {status.Partitions} partitions: {status.Running} comparing, {idle} idle, "
            + $"{status.Paused} paused, {status.Unreachable} unreachable"));
        var busy = status.Jobs.Where(job => status.Jobs.Count == 1 || job.State != "idle").ToList();
        if (busy.Count == 0) return;

        var table = new Table().Border(TableBorder.Rounded);
        table.AddColumns("Partition", "State", "Last full round", "Last purge", "Left", "Waits for");
        table.Columns[0].RightAligned();
        foreach (var job in busy.Take(MaximumRows))
        {
            table.AddRow(
                job.Partition.ToString(CultureInfo.InvariantCulture),
                Markup.Escape(job.State),
                job.LastFullRoundAt?.ToString("yyyy-MM-dd HH:mm'Z'", CultureInfo.InvariantCulture) ?? "never",
                Markup.Escape(job.LastPurge is { } purge ? Outcome(purge) : "never"),
                Markup.Escape(string.Join(", ", job.Left ?? [])),
                Markup.Escape(job.WaitingFor ?? ""));
        }

        console.Write(table);
        if (busy.Count > MaximumRows) console.MarkupLineInterpolated($"[dim]and {busy.Count - MaximumRows} more; --json shows all[/]");
    }

    private static string Outcome(PurgeInfo purge) =>
        purge.BlockedBy is { Length: > 0 } reason ? $"blocked: {reason}" : $"{purge.Removed} removed";
}
