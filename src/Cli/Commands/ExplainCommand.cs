using System.CommandLine;
using System.Globalization;
using AkkaKv.Node;
using AkkaKv.Protocol;
using Spectre.Console;

namespace AkkaKv.Cli;

internal static class ExplainCommand
{
    public static Command Create(Terminal terminal)
    {
        var command = new Command(
            "explain", "Show what each replica stores for a key. Includes its vote on a strong key, and triggers no read repair.");
        var key = new KeyArgument(command);
        return AdminQuery.Of<ExplainResponse>(
            command, terminal, parsed => KvRequest.Explain(key.Read(parsed)),
            (parsed, response, console) => Print(key.Read(parsed), response, console));
    }

    private static string Summary(ExplainResponse response)
    {
        if (response.Replicas.All(replica => replica.State == "nothing")) return "No replica has this key.";
        if (response.OwnersAgree) return "[green]All replicas are in sync.[/]";
        if (response.AgreedRevision is { } revision)
            return string.Create(CultureInfo.InvariantCulture, $"[green]A majority of the replicas agrees on revision {revision}.[/]");
        var owners = response.Replicas.Where(replica => replica.Role == "owner").ToList();
        return response.Conflicts == "strong" && 2 * owners.Count(owner => owner.State is "held" or "nothing") <= owners.Count
            ? "[red]This strong key is unavailable, because no majority of its owners responded.[/]"
            : "[yellow]Some replicas are out of sync or did not respond.[/] Read repair or anti-entropy will fix any differences.";
    }

    private static void Print(ReadOnlySpan<byte> key, ExplainResponse response, IAnsiConsole console)
    {
        var shown = KvJson.Display(key);
        console.MarkupLineInterpolated(
            $"[bold]{shown}[/]: token {response.Token}, partition {response.Partition} of ring epoch {response.RingEpoch}");
        console.MarkupLine(Summary(response));
        var table = new NodeTable(new("Replica"), new("Role"), new("Holds"), NodeTable.Number("Bytes"), new("Vector"), new("Versions"));
        foreach (var replica in response.Replicas)
        {
            table.Add(
                replica.DataCenter,
                Markup.Escape(replica.Name),
                Markup.Escape(replica.Role),
                Holds(replica),
                replica.Bytes?.ToString(CultureInfo.InvariantCulture) ?? "-",
                Markup.Escape(VectorOrBallots(replica)),
                Markup.Escape(replica.Reason ?? string.Join('\n', (replica.Siblings ?? []).Select(Version))));
        }

        console.Write(table.ToTable());
        foreach (var replica in response.Replicas)
        {
            if (replica.Intent is { } intent)
                console.MarkupLineInterpolated($"{replica.Name} has an intent to {intent.Kind} the key, of transaction {intent.Attempt}.");
            if (replica.HintsFor is not { Count: > 0 } targets) continue;
            console.MarkupLineInterpolated($"{replica.Name} has a hint for {Phrases.List(targets)}, which may lack this key.");
        }
    }

    private static string VectorOrBallots(ReplicaInfo replica) => replica.Promised is null
        ? replica.Vector ?? "-"
        : $"{(replica.Accepted is { } ballot ? $"voted for {ballot}" : "no vote")}\npromised {replica.Promised}";

    private static string Holds(ReplicaInfo replica) => replica.State switch
    {
        "held" => "[green]a record[/]",
        "nothing" => "nothing",
        var other => $"[red]{Markup.Escape(other)}[/]",
    };

    private static string Version(SiblingInfo sibling)
    {
        var what = sibling.Kind == "value" ? $"{sibling.Type ?? "value"} of {Units.Bytes(sibling.Bytes)}" : sibling.Kind;
        var expiry = sibling.ExpiresAt is { } end ? $", expires {Units.Moment(end)}" : "";
        return $"{sibling.Dot} {what}, {Units.Moment(sibling.WrittenAt)}{expiry}";
    }
}
