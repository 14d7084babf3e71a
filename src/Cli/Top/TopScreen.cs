using System.Globalization;
using System.Text;
using AkkaKv.Node;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace AkkaKv.Cli;

/// <summary>Renders <c>akkakv top</c> for a terminal that is at least 80 columns wide.</summary>
internal static class TopScreen
{
    /// <summary>The number of lines reserved for everything except the node rows.</summary>
    private const int OtherLines = 12;

    private const int MinimumNodes = 5;
    private const int MaximumFindings = 3;
    private const int MinimumClients = 3;
    private const int MaximumClients = 10;
    private const int MaximumKeys = 5;

    /// <param name="status">The cluster status.</param>
    /// <param name="height">The terminal height in lines.</param>
    /// <param name="clients">The busiest clients; null if the node did not report them.</param>
    public static IRenderable Of(ClusterStatus status, int height, ClientsResponse? clients = null)
    {
        var clientRows = Math.Clamp((height - OtherLines - status.Members.Count) / 2, MinimumClients, MaximumClients);
        if (clients is { Tenants.Count: > 0 }) height -= 2 * clientRows;
        // Unhealthy nodes come first, so they stay visible when the list is truncated.
        var members = status.Members.OrderBy(member => member.State == "up")
            .ThenBy(member => member.DataCenter, StringComparer.Ordinal)
            .ThenBy(member => member.Name, NaturalOrder)
            .ToList();
        var hasDataCenters = members.DistinctBy(member => member.DataCenter).Count() > 1;
        var shown = members.Take(Math.Max(MinimumNodes, height - OtherLines)).ToList();
        var lines = new List<IRenderable> { new Markup(Heading(status)), Nodes(shown, hasDataCenters) };
        if (members.Count > shown.Count) lines.Add(Line($"and {members.Count - shown.Count:N0} more nodes, all of them up"));
        if (clients is not null) lines.AddRange(ClientTables.Of(clients, clientRows));
        if (HotKeys(clients?.HotKeys ?? []) is { Length: > 0 } keys)
            lines.Add(Line($"Hot keys (requests/s): {keys}"));
        if (status.Moving is { } moving && moving.Pending + moving.Moved > 0)
            lines.Add(Line($"Moving: {moving.Pending:N0} partitions are waiting for data, {moving.Moved:N0} are nearly done"));
        foreach (var finding in (status.AllFindings ?? []).Take(MaximumFindings))
            lines.Add(new Markup($"[yellow]{Markup.Escape(finding.What)}[/]"));
        return new Rows(lines);
    }

    private static readonly Comparer<string> NaturalOrder = Comparer<string>.Create((left, right) =>
        CultureInfo.InvariantCulture.CompareInfo.Compare(left, right, CompareOptions.NumericOrdering));

    private static Text Line(FormattableString text) => new(FormattableString.Invariant(text));

    private static string Heading(ClusterStatus status)
    {
        var up = status.Members.Count(member => member.State == "up");
        var (reads, writes) = (Sum(status, load => load.Reads.PerSecond), Sum(status, load => load.Writes.PerSecond));
        var state = up == status.Members.Count ? $"[green]{up} nodes, all up[/]" : $"[red]{up} of {status.Members.Count} nodes up[/]";
        var more = status.FailuresSurvivable switch
        {
            _ when status.Health is { Level: HealthInfo.Critical } outage => $"{StatusCommand.Headline(outage)}, ",
            null => "",
            0 => "[yellow]no fault tolerance[/], ",
            var count => $"{count} can fail, ",
        };
        return string.Create(CultureInfo.InvariantCulture, $"{state}, {more}{reads:N0} reads/s, {writes:N0} writes/s");
    }

    private static double Sum(ClusterStatus status, Func<LoadInfo, double> metric) =>
        status.Members.Sum(member => member.Figures?.Load is { } load ? metric(load) : 0);

    private static Table Nodes(List<MemberInfo> members, bool hasDataCenters)
    {
        string[] numbers = ["Reads/s", "Writes/s", "p50", "p99", "p99.9 ms", "Data", "Hints"];
        // Narrower columns make room for the data center.
        var padding = hasDataCenters ? 0 : 1;
        var table = new NodeTable([new("Node"), new("State"), .. numbers.Select(name => NodeTable.Number(name).NoWrap().PadLeft(padding))]);
        foreach (var member in members)
        {
            var (load, statistics) = (member.Figures?.Load, member.Figures);
            table.Add(
                hasDataCenters ? member.DataCenter : null,
                Markup.Escape(member.Name),
                member.State == "up" ? "up" : $"[red]{Markup.Escape(member.State ?? "?")}[/]",
                Number(load?.Reads.PerSecond),
                Number(load?.Writes.PerSecond),
                Time(load, rate => rate.P50Milliseconds),
                Time(load, rate => rate.P99Milliseconds),
                Time(load, rate => rate.P999Milliseconds),
                statistics?.Space is { } space ? Units.Bytes(space.TableBytes + space.MemtableBytes) : "-",
                Number(statistics?.Hints?.Targets.Sum(target => target.Hints)));
        }

        return table.ToTable();
    }

    private static string Number(double? metric) => metric?.ToString("N0", CultureInfo.InvariantCulture) ?? "-";

    /// <summary>The higher of the read and write latencies.</summary>
    private static string Time(LoadInfo? load, Func<RequestRateInfo, double?> metric)
    {
        if (load is null || (metric(load.Reads) ?? metric(load.Writes)) is null) return "-";
        var time = Math.Max(metric(load.Reads) ?? 0, metric(load.Writes) ?? 0);
        return time == 0 ? "-" : time.ToString(time < 10 ? "0.0" : "N0", CultureInfo.InvariantCulture);
    }

    /// <summary>Sums the rates over all members, because a key can have more than one coordinator.</summary>
    private static string HotKeys(IEnumerable<HotKeyInfo> keys) => string.Join(", ", keys
        .GroupBy(hot => hot.Key is { } text ? FieldText.Of(Encoding.UTF8.GetBytes(text)) : $"base64:{hot.Key64}")
        .Select(key => (key.Key, PerSecond: key.Sum(hot => hot.PerSecond)))
        .OrderByDescending(key => key.PerSecond)
        .Take(MaximumKeys)
        .Select(key => string.Create(CultureInfo.InvariantCulture, $"{key.Key} {key.PerSecond:N0}")));
}
