using System.Globalization;
using AkkaKv.Node;
using AkkaKv.Protocol;
using Spectre.Console;

namespace AkkaKv.Cli;

/// <summary>Prints the staged ring changes and their effect.</summary>
internal static class PlanView
{
    /// <summary>Up to this size, no member can exceed the limit of ten peers, so regrouping cannot lower the risk of a pair.</summary>
    private const int SmallCluster = 11;

    /// <summary>Prints only what changes, for the commands that stage or discard changes.</summary>
    public static void PrintChanges(PlanResponse plan, IAnsiConsole console) => Print(plan, isComplete: false, console);

    /// <summary>Also prints the transfers, and the members and figures that do not change.</summary>
    public static void PrintAll(PlanResponse plan, IAnsiConsole console) => Print(plan, isComplete: true, console);

    public static IEnumerable<string> NextSteps(PlanResponse plan)
    {
        if (plan.Edits.Count > 0)
            yield return "Run `akkakv cluster commit` to apply these changes, or `akkakv cluster clear` to discard them.";
        // Nodes whose join is staged are already listed as members.
        foreach (var node in plan.Waiting.Except(plan.Members.Select(member => member.Name)))
            yield return $"{node} is waiting to join. Run `akkakv cluster join {node}` to add it.";
    }

    private static void Print(PlanResponse plan, bool isComplete, IAnsiConsole console)
    {
        var isStaged = plan.Edits.Count > 0;
        console.WriteLine(isStaged ? "Staged changes:" : "Nothing is staged.");
        foreach (var edit in plan.Edits) console.WriteLine($"  {edit}");
        if (isStaged) PrintTransfers(plan, isComplete, console);
        if (isComplete || (isStaged && ChangesPlacement(plan))) PrintRisks(plan, console);
        if (isStaged && plan.Warning is { } warning) console.MarkupLineInterpolated($"[yellow]Warning:[/] {warning}");
    }

    private static bool ChangesPlacement(PlanResponse plan) => plan.Moves > 0 || plan.Members.Any(member => member.Before != member.After);

    private static void PrintTransfers(PlanResponse plan, bool isComplete, IAnsiConsole console)
    {
        if (plan.Moves > 0)
        {
            var replicas = Phrases.Count(plan.Moves, "partition replica");
            console.WriteLine($"{replicas} will move: about {Units.Bytes(plan.Bytes)} in {Units.Seconds(plan.Seconds)}.");
        }

        if (!ChangesPlacement(plan)) return;
        var members = plan.Members.Where(member => isComplete || member.Before != member.After).ToList();
        if (members.Count > 0) console.Write(TableOf(members));
        if (isComplete && plan.Streams.Count > 0) console.Write(TableOf(plan.Streams));
        if (isComplete || plan.Members.Sum(member => member.After - member.Before) != 0)
        {
            var replicas = Phrases.Count(plan.Replicas, "replica");
            console.WriteLine($"{replicas} of each key; W={plan.WriteQuorum}, R={plan.ReadQuorum} by default");
        }

        console.WriteLine(
            $"Node failures tolerated: {plan.FailuresSurvivable} now, {plan.FailuresSurvivableMeanwhile} during the change, "
            + $"{plan.FailuresSurvivableAfterward} afterward");
    }

    private static void PrintRisks(PlanResponse plan, IAnsiConsole console)
    {
        if (plan is { Members.Count: > SmallCluster, FatalPairShare: { } now })
        {
            var afterward = plan is { Edits.Count: > 0, FatalPairShareAfterward: { } share } ? $", {Percent(share)} afterward" : "";
            console.WriteLine($"Pairs of nodes whose loss would cost some partition its majority: {Percent(now)} now{afterward}");
            if (plan is { Edits.Count: > 0, MostPeersAfterward: { } peers })
                console.WriteLine($"Most peers of any node afterward: {peers}");
        }

        foreach (var loss in plan.DataCenterLosses ?? []) console.WriteLine(DataCenterText.Loss(loss));
    }

    private static Table TableOf(List<PlanMemberInfo> members)
    {
        var table = new NodeTable(
            new("Node"), new("State"), NodeTable.Number("Weight"), NodeTable.Number("Partitions now"), NodeTable.Number("Afterward"));
        foreach (var member in members.OrderBy(member => member.DataCenter, StringComparer.Ordinal))
        {
            table.Add(
                member.DataCenter, Markup.Escape(member.Name), Markup.Escape(member.State),
                Number(member.Weight), Number(member.Before), Number(member.After));
        }

        return table.ToTable();
    }

    private static Table TableOf(IReadOnlyList<PlanStreamInfo> streams)
    {
        var table = new Table().Border(TableBorder.Rounded).AddColumns("From", "To").AddColumn(NodeTable.Number("Partitions"));
        foreach (var stream in streams) table.AddRow(Markup.Escape(stream.From), Markup.Escape(stream.To), Number(stream.Partitions));
        return table;
    }

    private static string Number(int number) => number.ToString(CultureInfo.InvariantCulture);

    private static string Percent(double share) => share.ToString("0%", CultureInfo.InvariantCulture);
}
