using System.CommandLine;
using System.Globalization;
using Spectre.Console;

namespace AkkaKv.Cli;

internal static class HintsCommand
{
    public static Command Create(Terminal terminal)
    {
        var command = new Command("hints", "Show a node's pending hints. Hints track the writes that an unreachable replica has missed.");
        return AdminQuery.Of<HintsStatus>(command, terminal, _ => KvRequest.Admin("hints"), (_, answer, console) => Print(answer, console));
    }

    private static void Print(HintsStatus answer, IAnsiConsole console)
    {
        if (answer.Targets.Count == 0)
        {
            console.MarkupLineInterpolated($"{answer.Node} has no pending hints.");
            return;
        }

        var table = new Table().Border(TableBorder.Rounded);
        table.AddColumns("For", "Hints", "Bytes", "Ranges", "Oldest");
        foreach (var column in new[] { 1, 2, 3, 4 })
            table.Columns[column].RightAligned();
        foreach (var target in answer.Targets)
        {
            table.AddRow(
                Markup.Escape(target.Name),
                target.Hints.ToString("N0", CultureInfo.InvariantCulture),
                Units.Bytes(target.Bytes),
                target.Ranges.ToString("N0", CultureInfo.InvariantCulture),
                target.OldestSeconds is { } age ? Units.Seconds(age) : "-");
        }

        console.MarkupLineInterpolated($"{answer.Node} has pending hints:");
        console.Write(table);
        foreach (var target in answer.Targets.Where(target => target.Withheld > 0))
            console.MarkupLineInterpolated($"{target.Withheld} for {target.Name} cannot be delivered now, and will be retried: {target.WithheldBecause}");
    }
}
