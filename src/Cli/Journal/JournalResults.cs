using System.Text;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Describes the repairs of journals to an operator.</summary>
/// <param name="Reports">One report per journal.</param>
/// <param name="IsDryRun">True if nothing was changed.</param>
internal sealed record JournalResults(IReadOnlyList<RepairReport> Reports, bool IsDryRun)
{
    private const int NamedActors = 10;

    public static JournalResults None { get; } = new([], IsDryRun: false);

    /// <summary>True after a restore or an import that has every event which was acknowledged before the copy began.</summary>
    public bool AreGapsHarmless { get; init; }

    public bool HasChanges => Reports.Any(report => report.HasChanges);

    /// <summary>True if every actor runs, and none is known to lack acknowledged events.</summary>
    public bool IsWhole => !Problems().Any();

    public static string NameOf(RepairReport report) => Quoted(report.KeyPrefix);

    public IEnumerable<string> Lines()
    {
        foreach (var report in Reports)
        {
            yield return $"Journal {NameOf(report)}: {Actors(report.Actors)} checked";
            if (report[ActorOutcome.Shortened] is { Count: > 0 } shortened)
                yield return $"  {(IsDryRun ? "Would end" : "Ended")} before a gap: {Describe(shortened)}";
            if (report[ActorOutcome.FromSnapshot] is { Count: > 0 } fromSnapshot)
                yield return $"  {(IsDryRun ? "Would continue" : "Continued")} from a snapshot behind a gap: {Describe(fromSnapshot)}";
            if (report.RemovedEvents > 0)
                yield return $"  Events that {(IsDryRun ? "would be" : "were")} removed for that: {report.RemovedEvents:N0}";
            if (AreGapsHarmless && report[ActorOutcome.Shortened].Count > 0)
                yield return "  Gaps are normal if the actors ran during the copy, which has only some of the events of that time.";
            if (report.RolledBack.Count > 0) yield return $"  Lost their events after the backup: {Describe(report.RolledBack)}";
            if (report.Reindexed.Count > 0)
                yield return $"  {(IsDryRun ? "Would get" : "Got")} new offsets for tagged events: {Describe(report.Reindexed)}";
            if (report.RebuiltIndexes > 0)
                yield return $"  Indexes that {(IsDryRun ? "would be" : "were")} rebuilt or advanced: {report.RebuiltIndexes:N0}";
        }
    }

    /// <summary>What needs the operator's attention, with the next step.</summary>
    public IEnumerable<string> Problems()
    {
        foreach (var report in Reports)
        {
            if (report[ActorOutcome.Incomplete] is { Count: > 0 } incomplete)
            {
                yield return $"In the journal {NameOf(report)}, {Describe(incomplete)} deleted events while the copy was made, and may "
                    + "lack acknowledged events. Check their state, or restore their keys from another backup.";
            }

            if (report[ActorOutcome.Damaged] is { Count: > 0 } damaged)
            {
                yield return $"The journal {NameOf(report)} lacks events or a snapshot of {Describe(damaged)}, whose rows were all "
                    + "kept. Before you start them, restore their keys from another backup, or give up the missing events and those "
                    + "behind them with `akkakv journal repair`.";
            }
        }
    }

    /// <summary>Writes the property <c>journals</c>.</summary>
    public void WriteJson(Utf8JsonWriter json) => BackupCommand.WriteArray(json, "journals", Reports, report =>
    {
        json.WriteStartObject();
        json.WriteString("prefix", report.KeyPrefix);
        json.WriteNumber("actors", report.Actors);
        json.WriteNumber("removedEvents", report.RemovedEvents);
        json.WriteNumber("rebuiltIndexes", report.RebuiltIndexes);
        Write(json, "shortened", report[ActorOutcome.Shortened]);
        Write(json, "fromSnapshot", report[ActorOutcome.FromSnapshot]);
        Write(json, "incomplete", report[ActorOutcome.Incomplete]);
        Write(json, "damaged", report[ActorOutcome.Damaged]);
        Write(json, "rolledBack", report.RolledBack);
        Write(json, "reindexed", report.Reindexed);
        json.WriteEndObject();
    });

    private static void Write(Utf8JsonWriter json, string name, ActorCount actors)
    {
        json.WriteStartObject(name);
        json.WriteNumber("count", actors.Count);
        BackupCommand.WriteArray(json, "ids", actors.Examples.Order(StringComparer.Ordinal), json.WriteStringValue);
        json.WriteEndObject();
    }

    private static string Actors(long count) => $"{count:N0} {(count == 1 ? "actor" : "actors")}";

    private static string Describe(ActorCount actors)
    {
        var named = actors.Examples.Order(StringComparer.Ordinal).Take(NamedActors).Select(Quoted);
        return $"{Actors(actors.Count)} ({string.Join(", ", named)}{(actors.Count > NamedActors ? ", ..." : "")})";
    }

    private static string Quoted(string text) => KvJson.Display(Encoding.UTF8.GetBytes(text));
}
