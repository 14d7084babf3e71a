using System.CommandLine;
using System.Globalization;
using AkkaKv.Node;
using Spectre.Console;

namespace AkkaKv.Cli;

internal static class RingCommand
{
    public static Command Create(Terminal terminal)
    {
        var command = new Command("ring", "Show which nodes own which partitions. Unlike status, it also lists former members.");
        var partitions = new Option<bool>("--partitions", "-p")
        {
            Description = "Also list every partition with its owners, in order of preference",
        };
        command.Add(partitions);
        return AdminQuery.Of<RingResponse>(
            command, terminal, _ => KvRequest.Admin("ring"), (parsed, ring, console) => Print(ring, parsed.GetValue(partitions), console));
    }

    private static void Print(RingResponse ring, bool withPartitions, IAnsiConsole console)
    {
        var size = $"{ring.Partitions.Count} partitions, {ring.Replicas} replicas of each key";
        console.MarkupLineInterpolated($"Cluster [bold]{ring.ClusterId}[/], ring epoch {ring.RingEpoch}: {size}");
        var table = new Table().Border(TableBorder.Rounded);
        table.AddColumns("Node", "State", "DC/rack", "Weight", "Partitions", "Owns");
        foreach (var column in new[] { 3, 4, 5 })
            table.Columns[column].RightAligned();
        foreach (var member in ring.Members.OrderBy(member => member.DataCenter, StringComparer.Ordinal))
        {
            table.AddRow(
                Markup.Escape(member.Name),
                Markup.Escape(member.State) + (member.IsReachable || member.State != "member" ? "" : ", [red]unreachable[/]"),
                Markup.Escape($"{member.DataCenter}/{member.Rack}"),
                member.Weight.ToString(CultureInfo.InvariantCulture),
                member.Partitions.ToString(CultureInfo.InvariantCulture),
                NodeTable.Ownership(member.Partitions, ring.Partitions.Count));
        }

        console.Write(table);
        if (!withPartitions)
            return;
        var owners = new Table().Border(TableBorder.Rounded);
        owners.AddColumns("Partition", "From token", "Owners");
        owners.Columns[0].RightAligned();
        foreach (var partition in ring.Partitions)
        {
            owners.AddRow(
                partition.Partition.ToString(CultureInfo.InvariantCulture),
                Markup.Escape(partition.From),
                Markup.Escape(string.Join(", ", partition.Owners)));
        }

        console.Write(owners);
    }
}
