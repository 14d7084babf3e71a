using System.CommandLine;
using System.Globalization;
using System.Net;
using Spectre.Console;

namespace AkkaKv.Cli;

internal static class RepairCommand
{
    /// <summary>Most jobs in the table; the counts and the JSON output include all.</summary>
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
            var answer = await connection.AskEachOnceAsync(request, client.TimeoutOf(parsed), cancellationToken);
            var status = Parse(answer);
            client.Show(parsed, terminal, answer, console => Print(status, console));
            return (int)(answer.IsSuccess ? ExitCode.Success : ExitCode.Unavailable);
        });
        return command;
    }

    private static RepairStatus Parse(KvResponse answer)
    {
        try
        {
            // A 503 with jobs means that some of them could not be reached.
            var status = answer.IsSuccess || answer.Status == HttpStatusCode.ServiceUnavailable ? RepairStatus.Parse(answer.Body) : null;
            return status is { Partitions: > 0 } ? status : throw Refusal(answer);
        }
        catch (FormatException fault)
        {
            throw CliException.BadResponse(answer.Server, fault);
        }
    }

    private static CliException Refusal(KvResponse answer)
    {
        const string Setting = "akkakv.repair-jobs.enabled";
        const string NextStep = $"Set {Setting} = on on every node to enable them. Pairwise anti-entropy runs either way.";
        var refusal = AdminQuery.Refusal(answer);
        return refusal.Message.Contains(Setting, StringComparison.Ordinal)
            ? new CliException(refusal.ExitCode, refusal.Message, NextStep, refusal.Error)
            : refusal;
    }

    private static void Print(RepairStatus status, IAnsiConsole console)
    {
        var idle = status.Jobs.Count - status.Running - status.Paused - status.Unreachable;
        console.MarkupLineInterpolated(
            $"{status.Jobs.Count} of {status.Partitions} partitions: {status.Running} comparing, {idle} idle, {status.Paused} paused, {status.Unreachable} unreachable");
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
                Markup.Escape(job.LastPurge?.ToString() ?? "never"),
                Markup.Escape(string.Join(", ", job.Left)),
                Markup.Escape(job.WaitingFor ?? ""));
        }

        console.Write(table);
        if (busy.Count > MaximumRows) console.MarkupLineInterpolated($"[dim]and {busy.Count - MaximumRows} more; --json shows all[/]");
    }
}
