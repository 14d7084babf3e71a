using System.CommandLine;
using System.Globalization;
using Spectre.Console;

namespace AkkaKv.Cli;

internal static class ExplainCommand
{
    public static Command Create(Terminal terminal)
    {
        var command = new Command("explain", "Show what each replica stores for a key. Does not trigger read repair.");
        var key = new KeyArgument(command);
        return AdminQuery.Of<Explanation>(
            command, terminal, parsed => KvRequest.Explain(key.Read(parsed)), (parsed, answer, console) => Print(key.Read(parsed), answer, console));
    }

    private static void Print(ReadOnlySpan<byte> key, Explanation answer, IAnsiConsole console)
    {
        var shown = KvJson.Display(key);
        console.MarkupLineInterpolated($"[bold]{shown}[/]: token {answer.Token}, partition {answer.Partition} of ring epoch {answer.RingEpoch}");
        console.MarkupLine(answer.Replicas.All(replica => replica.State == "nothing") ? "No replica has this key."
            : answer.OwnersAgree
            ? "[green]All replicas are in sync.[/]"
            : answer.AgreedRevision is { } revision ? string.Create(CultureInfo.InvariantCulture, $"[green]A majority of the replicas agrees on revision {revision}.[/]")
            : "[yellow]Some replicas are out of sync or did not respond.[/] Read repair or anti-entropy will fix any differences.");
        var table = new Table().Border(TableBorder.Rounded);
        table.AddColumns("Replica", "Role", "Holds", "Bytes", "Vector", "Versions");
        table.Columns[3].RightAligned();
        foreach (var replica in answer.Replicas)
        {
            table.AddRow(
                Markup.Escape(replica.Name),
                Markup.Escape(replica.Role),
                Holds(replica),
                replica.Bytes?.ToString(CultureInfo.InvariantCulture) ?? "-",
                Markup.Escape(replica.Promised is null ? replica.Vector ?? "-" : $"{(replica.Accepted is { } ballot ? $"voted for {ballot}" : "no vote")}\npromised {replica.Promised}"),
                Markup.Escape(replica.Reason ?? string.Join('\n', replica.Siblings.Select(Version))));
        }

        console.Write(table);
        foreach (var replica in answer.Replicas.Where(replica => replica.HintsFor.Count > 0))
            console.MarkupLineInterpolated($"{replica.Name} has a hint for {string.Join(" and ", replica.HintsFor)}, which may lack this key.");
    }

    private static string Holds(ReplicaResponse replica) => replica.State switch
    {
        "held" => "[green]a record[/]",
        "nothing" => "nothing",
        var other => $"[red]{Markup.Escape(other)}[/]",
    };

    private static string Version(SiblingAnswer sibling)
    {
        var what = sibling.Kind == "value" ? $"value of {Units.Bytes(sibling.Bytes)}" : sibling.Kind;
        var expiry = sibling.ExpiresAt is { } end ? $", expires {Units.Moment(end)}" : "";
        return $"{sibling.Dot} {what}, {Units.Moment(sibling.WrittenAt)}{expiry}";
    }

    private sealed record Explanation(
        string Token, int Partition, long RingEpoch, bool OwnersAgree, IReadOnlyList<ReplicaResponse> Replicas)
    {
        /// <summary>The revision of a strong key that a majority has accepted.</summary>
        public ulong? AgreedRevision { get; init; }
    }

    private sealed record ReplicaResponse
    {
        public string Name { get; init; } = "?";

        public string Role { get; init; } = "?";

        public string State { get; init; } = "?";

        public string? Reason { get; init; }

        public long? Bytes { get; init; }

        public string? Vector { get; init; }

        /// <summary>The ballot that an owner of a strong key has accepted.</summary>
        public string? Accepted { get; init; }

        /// <summary>The ballot that it has promised.</summary>
        public string? Promised { get; init; }

        public IReadOnlyList<SiblingAnswer> Siblings { get; init; } = [];

        /// <summary>
        /// The owners for which this replica holds a hint. Only the answering node fills it in, because a node knows only its own hints.
        /// </summary>
        public IReadOnlyList<string> HintsFor { get; init; } = [];
    }

    private sealed record SiblingAnswer(string Dot, string Kind, long Bytes, DateTimeOffset WrittenAt, DateTimeOffset? ExpiresAt);
}
