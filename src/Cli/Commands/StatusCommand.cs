using System.CommandLine;
using System.Globalization;
using System.Net;
using AkkaKv.Node;
using Spectre.Console;

namespace AkkaKv.Cli;

internal static class StatusCommand
{
    private const string Description =
        "Show the cluster's health and what needs attention. This is one node's view. The column Owns is the share of all keys "
        + "of which a node has a replica. Once the cluster has formed, the exit code is 0 even if there are problems.";

    public static Command Create(Terminal terminal)
    {
        var command = new Command("status", Description);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(5), "How long to wait for each server");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var response = await connection.TryEachServerAsync(KvRequest.Status(), client.TimeoutOf(parsed), cancellationToken);
            if (response.Status is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden)
                throw AdminQuery.Refusal(response);
            var status = Parse(response);
            client.Show(parsed, terminal, response, console => Print(status, response.Server, console));
            return (int)(response.IsSuccess ? ExitCode.Success : ExitCode.Unavailable);
        });
        return command;
    }

    /// <summary>The headline of a verdict, as markup.</summary>
    public static string Headline(HealthInfo health)
    {
        var color = health.Level switch
        {
            HealthInfo.Ok => "green",
            HealthInfo.Warning => "yellow",
            _ => "red",
        };
        return $"[{color}]{Markup.Escape(health.Headline)}[/]";
    }

    private static ClusterStatus Parse(KvResponse response)
    {
        if (!response.IsSuccess && response.Status != HttpStatusCode.ServiceUnavailable)
            throw response.ToException();
        return AdminQuery.Read<ClusterStatus>(response);
    }

    private static void Print(ClusterStatus status, Uri server, IAnsiConsole console)
    {
        if (status.ClusterId is null)
        {
            var missing = status.WaitingFor ?? "the others";
            if (status.Health is { } held)
                console.MarkupLine($"{Headline(held)}. {Markup.Escape($"{held.Detail} {status.Node} is waiting for {missing}.")}");
            else
                console.MarkupLineInterpolated($"[yellow]No ring yet.[/] {status.Node} is {status.State}, waiting for {missing}.");
        }
        else
        {
            if (status.Health is { } health)
                console.MarkupLine($"{Headline(health)}. {Markup.Escape(health.Detail)}");
            var pinned = status.PartitionsPinned == true ? " (pinned)" : "";
            console.MarkupLineInterpolated(
                $"Cluster [bold]{status.ClusterId}[/], ring epoch {status.RingEpoch}, {status.Partitions} partitions{pinned}");
            console.MarkupLineInterpolated(
                $"{status.Replicas} replicas of each key; W={status.WriteQuorum}, R={status.ReadQuorum} by default");
            // If no further failure can be tolerated, a finding reports it. During an outage, the tolerance would contradict the verdict.
            if (status is { FailuresSurvivable: > 0, Health: not { Level: HealthInfo.Critical } })
                console.MarkupLine(Survivable(status));
            foreach (var finding in status.AllFindings ?? [])
                Print(finding, console);
            foreach (var warning in status.Warnings ?? [])
                Print(warning, console);
            if (status.Upgrade is { Finalized: false } upgrade)
                Print(upgrade, console);
            foreach (var line in DataCenterText.Lags(status))
                console.WriteLine(line);
            foreach (var loss in status.DataCenterLosses ?? [])
                console.WriteLine(DataCenterText.Loss(loss));
            foreach (var line in Condition(status))
                console.MarkupLine(line);
            foreach (var line in FeedText.Describe(status).Concat(IndexText.Describe(status)))
                console.WriteLine(line);
            if (status.Autoscaler is { } autoscaler)
                Print(autoscaler, console);
        }

        var table = new Table().Border(TableBorder.Rounded);
        table.AddColumns("Node", "State", "Owns", "Partitions", "DC/rack", "Weight", "Address");
        foreach (var column in new[] { 2, 3, 5 })
            table.Columns[column].RightAligned();
        foreach (var member in status.Members.OrderBy(member => member.DataCenter, StringComparer.Ordinal))
        {
            table.AddRow(
                Markup.Escape(member.Name) + (member.IsSelf ? " *" : ""),
                member.State is null ? "-" : Colored(member.State),
                NodeTable.Ownership(member.Partitions, status.Partitions),
                member.Partitions?.ToString(CultureInfo.InvariantCulture) ?? "-",
                member.DataCenter is null ? "-" : Markup.Escape($"{member.DataCenter}/{member.Rack}"),
                member.Weight?.ToString(CultureInfo.InvariantCulture) ?? "-",
                Markup.Escape(HostAndPort(member.Address)));
        }

        if (status.Members.Count > 0)
            console.Write(table);
        console.MarkupLineInterpolated($"[dim]* responding node ({server.Authority}); {status.Node} is {status.State}[/]");
    }

    private static void Print(FindingInfo finding, IAnsiConsole console)
    {
        console.MarkupLineInterpolated($"[yellow]{finding.What}[/]{(finding.Since is { } time ? $" Since {Utc(time)}." : "")}");
        if (finding.NextStep is { } step)
            console.MarkupLineInterpolated($"  {step}");
        if (finding.Command is { } command)
            console.MarkupLineInterpolated($"  [bold]{command}[/]");
    }

    private static void Print(UpgradeStatus upgrade, IAnsiConsole console)
    {
        var target = upgrade.FinalizedVersion is { } version ? $" to {version}" : "";
        console.MarkupLineInterpolated(
            $"[yellow]The upgrade to version {upgrade.Version} is not finalized,[/] so it can be rolled back{target}.");
        foreach (var feature in upgrade.Waiting)
            console.MarkupLineInterpolated($"  Waiting: {feature.Description}");
        foreach (var blocker in upgrade.Blockers)
            console.MarkupLineInterpolated($"  Cannot finalize yet: {blocker}");
        if (upgrade.Blockers.Count == 0)
            console.MarkupLine("  All members are upgraded. To finalize, run [bold]akkakv cluster finalize[/]");
    }

    private static void Print(AutoscalerInfo autoscaler, IAnsiConsole console)
    {
        var mode = autoscaler.IsDryRun ? " (dry run)" : "";
        console.MarkupLineInterpolated($"Autoscaler on {autoscaler.Node}{mode}: {autoscaler.Reason}");
        if (autoscaler is { Least: { } least, Most: { } most }) console.MarkupLineInterpolated($"  Limits: {least} to {most} nodes");
        if (autoscaler is { LastAction: { } action, LastActionAt: { } time })
            console.MarkupLineInterpolated($"  Last action, at {Utc(time)}: {action}");
    }

    private static string Utc(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture) + " UTC";

    /// <summary>Describes the responding node, with one line for each section that the response contains.</summary>
    private static IEnumerable<string> Condition(ClusterStatus status)
    {
        if (status.Load is { } load)
        {
            yield return $"{status.Node} coordinates {Rate(load.Reads, "reads")} and {Rate(load.Writes, "writes")}; "
                + $"{load.RequestsActive:N0} of at most {load.RequestsLimit:N0} requests are in flight";
        }

        if (status.Space is { } space)
        {
            var free = space.FreeBytes is { } bytes ? $", {Units.Bytes(bytes)} free" : "";
            yield return $"{status.Node} holds {Units.Bytes(space.TableBytes)} in tables and "
                + $"{Units.Bytes(space.MemtableBytes)} in memory and commit logs{free}";
            if (space.LiveKeys is { } live)
            {
                var total = status.EstimatedKeys is { } keys && keys != live ? $" (of {keys:N0} in the cluster)" : "";
                yield return $"{status.Node} holds about {live:N0} live or recently expired keys{total} and "
                    + $"{space.Tombstones + space.ExpiredKeys:N0} to purge; {Units.Bytes(space.ReclaimableBytes ?? 0)} is reclaimable";
            }

            if (space.PurgeBlockedBy is { } blocker)
                yield return $"[yellow]Purges are blocked:[/] {Markup.Escape(blocker)}";
            if (space.StalledStores > 0)
                yield return $"[yellow]{space.StalledStores} of its stores are stalling writes[/] until compaction catches up";
        }

        if (status.Repair is { Enabled: true } repair)
        {
            var late = repair.OldestExchangeSeconds > 3 * repair.IntervalSeconds;
            var age = Units.Seconds(repair.OldestExchangeSeconds);
            yield return $"Every partition of {status.Node} was compared with another owner within {(late ? $"[yellow]{age}[/]" : age)}";
        }

        if (status.Hints is { } hints)
            yield return PendingHints(status.Node, hints);
        if (status.Moving is { } moving)
            yield return Moving(status.Node, moving);
    }

    private static string PendingHints(string node, HintsInfo hints)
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

    private static string Moving(string node, MovingInfo moving)
    {
        if (moving is { Pending: 0, Moved: 0, ToHandOff: 0 })
            return "No partitions are moving";
        // A restart resets the completed counts, but not those of the partitions that are still moving.
        var received = Math.Max(moving.CompletedPartitions ?? 0, moving.Pulled);
        var bytes = Math.Max(moving.CompletedBytes + moving.PartialBytes ?? 0, moving.PulledBytes);
        var here = moving.Arriving > 0
            ? $"; {node} has received {received:N0} of {received + moving.Arriving - moving.Pulled:N0} ({Units.Bytes(bytes)})"
            : "";
        var handOff = moving.ToHandOff > 0 ? $"; {node} has {moving.ToHandOff:N0} to hand off" : "";
        var paused = moving.Paused ? $"; [yellow]paused at {node}[/]" : "";
        return $"[yellow]Moving:[/] {moving.Pending:N0} partitions are waiting for data, {moving.Moved:N0} are nearly done"
            + $"{here}{handOff}{paused}";
    }

    private static string Rate(RequestRateInfo rate, string what) => rate.PerSecond == 0
        ? $"no {what}"
        : string.Create(CultureInfo.InvariantCulture, $"{rate.PerSecond:N1} {what}/s (p99 {rate.P99Milliseconds:0.##} ms)");

    private static string Colored(string state) => state switch
    {
        "up" => "[green]up[/]",
        "suspected" => "[yellow]suspected[/]",
        _ => $"[red]{Markup.Escape(state)}[/]",
    };

    /// <summary>Strips the common prefix from <c>akka.tcp://akkakv@127.0.0.1:4053</c>, so the table fits in 80 columns.</summary>
    private static string HostAndPort(string address) => address.Length == 0 ? "-" : address[(address.LastIndexOf('@') + 1)..];

    private static string Survivable(ClusterStatus status) => status.FailuresSurvivable switch
    {
        _ when status.PartitionsWithoutWriteQuorum is > 0 and var count =>
            $"[red]{count} partitions have too few writable owners[/] for the default write quorum.",
        1 => $"[green]1 more node can fail[/] without making {AvailableKeys(status)} unavailable.",
        var count => $"[green]{count} more nodes can fail[/] without making {AvailableKeys(status)} unavailable.",
    };

    private static string AvailableKeys(ClusterStatus status) => status.PartitionsWithoutMajority > 0 ? "further keys" : "any key";
}
