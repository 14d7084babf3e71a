using System.CommandLine;
using System.Globalization;
using AkkaKv.Node;
using AkkaKv.Protocol;
using Spectre.Console;

namespace AkkaKv.Cli;

internal static class CompactCommand
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Progress within one phase is printed at most this often.</summary>
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(5);

    public static Command Create(Terminal terminal)
    {
        var command = new Command(
            "compact",
            "Free disk space now. Purges deleted and expired keys, then compacts every node. Waits for the result, and exits with 1 if "
            + "the purge was blocked or a node was not compacted.");
        var action = new Argument<string>("action")
        {
            Description = "start, or show the latest run",
            DefaultValueFactory = _ => "start",
        };
        action.AcceptOnlyFromAmong("start", "show");
        var noWait = new Option<bool>("--no-wait") { Description = "Return as soon as the work has started" };
        command.Add(action);
        command.Add(noWait);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(30), "How long to wait for each response");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var starts = parsed.GetRequiredValue(action) == "start";
            var waits = starts && !parsed.GetValue(noWait);
            var (response, progress) = await QueryAsync(starts);
            var (shownPhase, shownAt) = ("", 0L);
            while (waits && progress.IsRunning)
            {
                var (phase, line) = Describe(progress.Members);
                if (!client.IsJson(parsed) && (phase != shownPhase || terminal.Time.GetElapsedTime(shownAt) >= ProgressInterval))
                {
                    terminal.Error.WriteLine(line);
                    (shownPhase, shownAt) = (phase, terminal.Time.GetTimestamp());
                }

                await Task.Delay(PollInterval, terminal.Time, cancellationToken);
                (response, progress) = await QueryAsync(start: false);
            }

            client.Show(parsed, terminal, response, console => Print(progress, console));
            var problems = ProblemsOf(progress.Members).ToList();
            if (starts && (waits || !progress.IsRunning) && problems.Count > 0)
            {
                throw new CliException(
                    ExitCode.Failed, $"The compaction is incomplete. {string.Join(' ', problems)}",
                    "Fix the cause, then run 'akkakv compact' again.");
            }

            if (!client.IsJson(parsed))
                problems.ForEach(problem => terminal.Warn(problem));
            return (int)ExitCode.Success;

            async Task<(KvResponse, CompactionResponse)> QueryAsync(bool start)
            {
                var reply = await connection.TryEachServerAsync(KvRequest.Compaction(start), client.TimeoutOf(parsed), cancellationToken);
                return (reply, Parse(reply));
            }
        });
        return command;
    }

    private static CompactionResponse Parse(KvResponse response)
    {
        if (!response.IsSuccess)
            throw AdminQuery.Refusal(response);
        return AdminQuery.Read<CompactionResponse>(response) is { Members.Count: > 0 } progress
            ? progress
            : throw CliException.BadResponse(response.Server, new FormatException("the response lists no members"));
    }

    private static (string Phase, string Line) Describe(IReadOnlyList<MemberCompactionInfo> members)
    {
        if (members.Any(member => member.State == MemberCompactionInfo.Purging))
        {
            var (purged, all) = (members.Sum(member => member.PartitionsPurged), members.Sum(member => member.Partitions));
            var removed = members.Sum(member => member.Removed);
            return (MemberCompactionInfo.Purging, all == 0
                ? "Purging deleted and expired keys. The work continues if you interrupt this command."
                : Text($"Purging: {purged:N0} of {all:N0} partitions, {removed:N0} keys removed"));
        }

        var done = members.Count(member => member.State == MemberCompactionInfo.Done);
        var size = Units.Bytes(members.Sum(member => member.TableBytes));
        return (MemberCompactionInfo.Compacting, Text($"Compacting: {done} of {members.Count} nodes are done, {size} on disk"));
    }

    private static void Print(CompactionResponse progress, IAnsiConsole console)
    {
        var started = progress.Members.Where(member => member.Run > 0).ToList();
        if (started.Count == 0)
        {
            console.WriteLine("No forced compaction has run since the nodes started.");
            return;
        }

        string[] numbers = ["Partitions", "Purged", "Unpurged", "Before", "Now"];
        var table = new NodeTable([new("Node"), new("State"), .. numbers.Select(NodeTable.Number)]);
        foreach (var member in progress.Members)
        {
            string[] figures =
            [
                Text($"{member.PartitionsPurged:N0} of {member.Partitions:N0}"), Text($"{member.Removed:N0}"),
                member.Remaining is { } remaining ? Text($"{remaining:N0}") : "-",
                Units.Bytes(member.TableBytesBefore), Units.Bytes(member.TableBytes),
            ];
            table.Add(
                member.DataCenter,
                [Markup.Escape(member.Name), Markup.Escape(member.State), .. figures.Select(text => member.Run > 0 ? text : "-")]);
        }

        console.Write(table.ToTable());
        var (before, after) = (started.Sum(member => member.TableBytesBefore), started.Sum(member => member.TableBytes));
        console.WriteLine(progress.IsRunning
            ? "The compaction is running. Follow it with 'akkakv compact show'."
            : $"Purged {Phrases.Count(started.Sum(member => member.Removed), "key")} "
                + $"and freed {Units.Bytes(Math.Max(0, before - after))}.");
        if (!progress.IsRunning && started.Exists(member => member is { Remaining: > 0, BlockedBy: null }))
        {
            console.WriteLine("Expired keys stay for akkakv.reclaim.expiry-delay (one hour by default).");
            console.WriteLine("Deleted and expired strong keys stay for that time plus ten minutes.");
        }
    }

    /// <summary>Describes everything that kept the latest run from finishing, one sentence each.</summary>
    private static IEnumerable<string> ProblemsOf(IReadOnlyList<MemberCompactionInfo> members)
    {
        foreach (var reason in members.Where(member => !member.IsRunning).Select(member => member.BlockedBy).OfType<string>().Distinct())
            yield return $"The purge was blocked: {reason}.";
        var latest = members.Max(member => member.Run);
        foreach (var member in members)
        {
            var reason = member.State switch
            {
                MemberCompactionInfo.Failed => member.Error?.TrimEnd('.') ?? "see its log",
                MemberCompactionInfo.Unreachable => "it is unreachable",
                _ => member.Run < latest ? "it restarted or missed the request" : null,
            };
            if (reason is not null)
                yield return $"{member.Name} was not compacted: {reason}.";
        }
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
