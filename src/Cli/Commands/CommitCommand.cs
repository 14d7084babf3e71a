using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>
/// <c>akkakv cluster commit</c>. Keys become strong or ordinary a few ring epochs after the commit, so the command waits, and fails
/// if one of its rules is still pending. The rule stays committed.
/// </summary>
internal static class CommitCommand
{
    private const string Description =
        "Apply the staged changes. This needs a majority of the members. Waits up to --timeout for new rules to take effect, and exits "
        + "with 1 if one is still pending. Partition moves continue in the background, unless you add --wait.";

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    public static Command Create(Terminal terminal)
    {
        var noWait = new Option<bool>("--no-wait") { Description = "Do not wait for rules, and exit with 0 while they are pending" };
        var strict = new Option<bool>("--strict") { Description = "Exit with 1 if any rule is pending, even one of an earlier commit" };
        var command = new Command("commit", Description) { noWait, strict };
        var wait = new MoveWaitOptions(command);
        var client = new ClientOptions(command, RequestTimeout, "How long to wait for the commit, and then for rules");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var waitsForMoves = wait.IsRequested(parsed);
            if (waitsForMoves && parsed.GetValue(noWait)) throw CliException.Usage("--no-wait excludes --wait and --wait-timeout.");
            using var connection = client.Connect(parsed, terminal);
            var request = new KvRequest { Method = HttpMethod.Post, Target = "/cluster/commit", AttemptLimit = RequestTimeout };
            var response = await connection.TryEachServerAsync(request, client.TimeoutOf(parsed), cancellationToken);
            if (!response.IsSuccess) throw AdminQuery.Refusal(response);
            var commit = AdminQuery.Read<CommitResponse>(response);
            var isJson = client.IsJson(parsed);
            var commands = new CommandText(terminal.Program, parsed);
            if (!isJson) terminal.WriteLine(Describe(commit));
            if (waitsForMoves)
            {
                try
                {
                    await wait.Create(parsed, terminal, client, connection).RunAsync(commit.RingEpoch, cancellationToken);
                }
                catch (CliException) when (isJson)
                {
                    // The result tells a script that only the wait has failed.
                    WriteJson(response, commit.PendingRules, terminal);
                    throw;
                }

                if (!isJson) terminal.WriteLine(MoveWait.Finished);
            }
            else if (!isJson && commit.Moves > 0)
            {
                terminal.Error.WriteLine(commands.Complete("Run `akkakv cluster moves --wait` to follow them."));
            }

            var pending = commit.PendingRules;
            string? reason = null;
            var required = RequiredRules(commit, parsed.GetValue(strict), parsed.GetValue(noWait));
            if (required.Count > 0 && !parsed.GetValue(noWait))
            {
                if (!isJson) terminal.Error.WriteLine("Waiting for rules to take effect...");
                var timeout = client.TimeoutOf(parsed);
                (pending, reason) = await WaitForRulesAsync(connection, commit, required, timeout, terminal.Time, cancellationToken);
            }

            if (isJson) WriteJson(response, pending, terminal);
            else ReportRules(commit, pending, reason, commands, terminal);
            return (int)(pending.Any(required.Contains) ? ExitCode.Failed : ExitCode.Success);
        });
        return command;
    }

    private static string Describe(CommitResponse commit) =>
        string.Create(CultureInfo.InvariantCulture, $"Committed as ring epoch {commit.RingEpoch}.")
        + (commit.Moves > 0 ? $" Moving {Phrases.Count(commit.Moves, "partition replica")}." : "");

    /// <summary>The prefixes whose rules must be in effect for the command to succeed.</summary>
    private static List<string> RequiredRules(CommitResponse commit, bool isStrict, bool skipsWait)
    {
        if (isStrict) return [.. commit.PendingRules];
        return skipsWait ? [] : [.. commit.PendingRules.Except(commit.EarlierRules ?? [])];
    }

    /// <summary>Returns the prefixes that are still pending when the wait ends, and why.</summary>
    private static async Task<(IReadOnlyList<string> Pending, string? Reason)> WaitForRulesAsync(
        KvClient connection, CommitResponse commit, List<string> required, TimeSpan timeout, TimeProvider time,
        CancellationToken cancellationToken)
    {
        var (started, pending) = (time.GetTimestamp(), commit.PendingRules);
        string? reason = null;
        using var timer = new PeriodicTimer(PollInterval, time);
        try
        {
            while (pending.Any(required.Contains) && time.GetElapsedTime(started) < timeout)
            {
                await timer.WaitForNextTickAsync(cancellationToken);
                var response = await connection.TryEachServerAsync(KvRequest.Admin("rules"), timeout, cancellationToken);
                // Behind a load balancer, the response may come from a node that has not seen the commit yet.
                if (response.IsSuccess && AdminQuery.Read<RulesResponse>(response) is var ring && ring.RingEpoch >= commit.RingEpoch)
                {
                    pending = [.. pending.Intersect(ring.PendingRules)];
                    reason = ring.PendingReason;
                }
            }
        }
        catch (CliException)
        {
            // Losing the connection does not undo the commit. The caller reports the rules as pending.
        }

        return (pending, reason);
    }

    private static void WriteJson(KvResponse response, IReadOnlyList<string> pending, Terminal terminal)
    {
        var result = AdminQuery.Read<JsonObject>(response);
        result["pendingRules"] = JsonSerializer.SerializeToNode(pending);
        terminal.WriteJsonLine(json => result.WriteTo(json));
    }

    private static void ReportRules(
        CommitResponse commit, IReadOnlyList<string> pending, string? reason, CommandText commands, Terminal terminal)
    {
        foreach (var prefix in commit.PendingRules.Except(pending)) terminal.WriteLine($"The rule for '{prefix}' is in effect.");
        if (pending.Count == 0) return;
        terminal.Warn(
            string.Join('\n', pending.Select(prefix => $"The rule for '{prefix}' is committed but still pending.")),
            reason ?? commands.Complete("It takes effect once all nodes are up and in sync. Run `akkakv cluster rules` to check."));
    }
}
