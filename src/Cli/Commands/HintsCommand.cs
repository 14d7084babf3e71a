using System.CommandLine;
using System.Globalization;
using AkkaKv.Node;
using Spectre.Console;

namespace AkkaKv.Cli;

internal static class HintsCommand
{
    public static Command Create(Terminal terminal)
    {
        var command = new Command("hints", "Show a node's pending hints. Hints track the writes that an unreachable replica has missed.");
        return AdminQuery.Of<HintsResponse>(
            command, terminal, _ => KvRequest.Admin("hints"), (_, response, console) => Print(response, console));
    }

    private static void Print(HintsResponse response, IAnsiConsole console)
    {
        if (response.Targets.Count == 0)
        {
            console.MarkupLineInterpolated($"{response.Node} has no pending hints.");
            return;
        }

        var table = new NodeTable(
            new("For"), NodeTable.Number("Hints"), NodeTable.Number("Bytes"), NodeTable.Number("Ranges"), NodeTable.Number("Oldest"));
        foreach (var target in response.Targets)
        {
            table.Add(
                target.DataCenter,
                Markup.Escape(target.Name),
                target.Hints.ToString("N0", CultureInfo.InvariantCulture),
                Units.Bytes(target.Bytes),
                target.Ranges.ToString("N0", CultureInfo.InvariantCulture),
                target.OldestSeconds is { } age ? Units.Seconds(age) : "-");
        }

        console.MarkupLineInterpolated($"{response.Node} has pending hints:");
        console.Write(table.ToTable());
        foreach (var target in response.Targets.Where(target => target.Withheld > 0))
        {
            console.MarkupLineInterpolated(
                $"{target.Withheld} for {target.Name} cannot be delivered now, and will be retried: {target.WithheldBecause}");
        }
    }
}
