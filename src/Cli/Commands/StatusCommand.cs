using System.CommandLine;
using System.Globalization;
using System.Net;
using Spectre.Console;

namespace AkkaKv.Cli;

internal static class StatusCommand
{
    public static Command Create(Terminal terminal)
    {
        var command = new Command("status", "Show cluster health. Reports one node's view, including the remaining fault tolerance.");
        var client = new ClientOptions(command, TimeSpan.FromSeconds(5), "How long to wait for each server");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var answer = await connection.AskEachOnceAsync(KvRequest.Status(), client.TimeoutOf(parsed), cancellationToken);
            if (answer.Status is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden)
                throw AdminQuery.Refusal(answer);
            var status = Parse(answer);
            client.Show(parsed, terminal, answer, console => Print(status, answer.Server, console));
            return (int)(answer.IsSuccess ? ExitCode.Success : ExitCode.Unavailable);
        });
        return command;
    }

    private static ClusterStatus Parse(KvResponse answer)
    {
        if (!answer.IsSuccess && answer.Status != HttpStatusCode.ServiceUnavailable)
            throw answer.ToException();
        try
        {
            return ClusterStatus.Parse(answer.Body);
        }
        catch (FormatException fault)
        {
            throw CliException.BadResponse(answer.Server, fault);
        }
    }

    private static void Print(ClusterStatus status, Uri server, IAnsiConsole console)
    {
        if (status.ClusterId is null)
        {
            var missing = status.WaitingFor ?? "the others";
            console.MarkupLineInterpolated($"[yellow]No ring yet.[/] {status.Node} is {status.State}, waiting for {missing}.");
        }
        else
        {
            console.MarkupLineInterpolated(
                $"Cluster [bold]{status.ClusterId}[/], ring epoch {status.RingEpoch}, {status.Partitions} partitions");
            console.MarkupLineInterpolated(
                $"{status.Replicas} replicas of each key; W={status.WriteQuorum}, R={status.ReadQuorum} by default");
            // The findings say so if none may fail.
            if (status.AllFindings is null || status.FailuresSurvivable > 0)
                console.MarkupLine(Survivable(status));
            foreach (var finding in status.AllFindings ?? [.. status.Findings.Select(finding => new FindingStatus(finding))])
                Print(finding, console);
            foreach (var line in Condition(status))
                console.MarkupLine(line);
        }

        var table = new Table().Border(TableBorder.Rounded);
        table.AddColumns("Node", "State", "Share", "Partitions", "Place", "Weight", "Address");
        foreach (var column in new[] { 2, 3, 5 })
            table.Columns[column].RightAligned();
        foreach (var member in status.Members)
        {
            table.AddRow(
                Markup.Escape(member.Name) + (member.IsSelf ? " *" : ""),
                member.State == MemberStatus.Unknown ? "-" : Colored(member.State),
                member.Share?.ToString("0.0 %", CultureInfo.InvariantCulture) ?? "-",
                member.Partitions?.ToString(CultureInfo.InvariantCulture) ?? "-",
                member.DataCenter is null ? "-" : Markup.Escape($"{member.DataCenter}/{member.Rack}"),
                member.Weight?.ToString(CultureInfo.InvariantCulture) ?? "-",
                Markup.Escape(HostAndPort(member.Address)));
        }

        if (status.Members.Count > 0)
            console.Write(table);
        foreach (var member in status.Members.Where(member => status.AllFindings is null && member.State is "suspected" or "down"))
            console.MarkupLine(Markup.Escape(Doubt(member)));
        console.MarkupLineInterpolated($"[dim]* responding node ({server.Authority}); {status.Node} is {status.State}[/]");
    }

    private static void Print(FindingStatus finding, IAnsiConsole console)
    {
        console.MarkupLineInterpolated($"[yellow]{finding.What}[/]{(finding.Since is { } time ? $" Since {Utc(time)}." : "")}");
        if (finding.NextStep is { } step)
            console.MarkupLineInterpolated($"  {step}");
        if (finding.Command is { } command)
            console.MarkupLineInterpolated($"  [bold]{command}[/]");
    }

    private static string Utc(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture) + " UTC";

    /// <summary>The condition of the answering node, a line for each part that the answer contains.</summary>
    private static IEnumerable<string> Condition(ClusterStatus status)
    {
        if (status.Load is { } load)
            yield return $"{status.Node} coordinates {Rate(load.Reads, "reads")} and {Rate(load.Writes, "writes")}; {load.RequestsActive:N0} of at most {load.RequestsLimit:N0} requests are in flight";
        if (status.Space is { } space)
        {
            var free = space.FreeBytes is { } bytes ? $", {Units.Bytes(bytes)} free" : "";
            yield return $"{status.Node} holds {Units.Bytes(space.TableBytes)} on disk and {Units.Bytes(space.MemtableBytes)} in memory{free}";
            if (space.ReadOnlyStores > 0 && status.AllFindings is null)
                yield return $"[red]{space.ReadOnlyStores} of its stores are read-only:[/] {Markup.Escape(space.ReadOnlyBecause ?? "see its log")}";
            if (space.StalledStores > 0)
                yield return $"[yellow]{space.StalledStores} of its stores are stalling writes[/] until compaction catches up";
        }

        if (status.Repair is { Enabled: true } repair)
        {
            var late = repair.OldestExchangeSeconds > 3 * repair.IntervalSeconds;
            yield return $"Every partition of {status.Node} was compared with another owner within {(late ? "[yellow]" : "")}{Units.Seconds(repair.OldestExchangeSeconds)}{(late ? "[/]" : "")}";
        }

        if (status.Hints is { } hints)
            yield return Held(status.Node, hints);
        if (status.Moving is { } moving)
            yield return Moving(status.Node, moving);
    }

    private static string Held(string node, HintsStatus hints)
    {
        if (hints.Targets.Count == 0)
            return $"{node} has no pending hints";
        return $"{node} has [yellow]pending hints[/]: " + string.Join("; ", hints.Targets.Select(target =>
        {
            var ranges = target.Ranges > 0 ? $" and {target.Ranges:N0} ranges" : "";
            var age = target.OldestSeconds is { } seconds ? $", oldest {Units.Seconds(seconds)}" : "";
            return $"{Markup.Escape(target.Name)} {target.Hints:N0} keys{ranges} ({Units.Bytes(target.Bytes)}{age})";
        }));
    }

    private static string Moving(string node, MovingStatus moving)
    {
        if (moving is { Pending: 0, Moved: 0, ToHandOn: 0 })
            return "No partitions are moving";
        var here = moving.Arriving > 0 ? $"; {node} has pulled {moving.Pulled:N0} of {moving.Arriving:N0} ({Units.Bytes(moving.PulledBytes)})" : "";
        var handOff = moving.ToHandOn > 0 ? $"; {node} has {moving.ToHandOn:N0} to hand off" : "";
        var paused = moving.Paused ? $"; [yellow]paused at {node}[/]" : "";
        return $"[yellow]Moving:[/] {moving.Pending:N0} partitions are waiting for data, {moving.Moved:N0} are nearly done{here}{handOff}{paused}";
    }

    private static string Rate(RequestRate rate, string what) => rate.PerSecond == 0
        ? $"no {what}"
        : string.Create(CultureInfo.InvariantCulture, $"{rate.PerSecond:N1} {what}/s (p99 {rate.P99Milliseconds:0.##} ms)");

    private static string Colored(string state) => state switch
    {
        "up" => "[green]up[/]",
        "suspected" => "[yellow]suspected[/]",
        _ => $"[red]{Markup.Escape(state)}[/]",
    };

    /// <summary>Explains why a member is suspected or down: since when, by which witnesses, and what the answering node has observed.</summary>
    private static string Doubt(MemberStatus member)
    {
        var since = member.Since is { } time ? $" since {Utc(time)}" : "";
        var witnesses = member.Witnesses.Count > 0 ? $" (reported by {string.Join(" and ", member.Witnesses)})" : "";
        var reason = string.IsNullOrEmpty(member.Reason) ? "" : $": {member.Reason}";
        return $"{member.Name} is {member.State}{since}{witnesses}{reason}";
    }

    /// <summary>The part of `akka.tcp://akkakv@127.0.0.1:4053` that differs between members, so that the table fits into 80 columns.</summary>
    private static string HostAndPort(string? address) => address is null ? "-" : address[(address.LastIndexOf('@') + 1)..];

    private static string Survivable(ClusterStatus status) => status.FailuresSurvivable switch
    {
        null => "[yellow]Fault tolerance is not known yet.[/]",
        _ when status.PartitionsWithoutWriteQuorum is > 0 and var count =>
            $"[red]{count} partitions cannot accept writes[/] with the default quorum: too many of their owners are unreachable.",
        0 => "[yellow]Another node failure would make some keys unwritable.[/]",
        1 => "[green]1 more node can fail[/] without making any key unavailable.",
        var count => $"[green]{count} more nodes can fail[/] without making any key unavailable.",
    };
}
