using System.Text.Json;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>The result of a completed restore or dry run.</summary>
/// <param name="BackupId">The backup.</param>
/// <param name="Options">The options.</param>
/// <param name="Conflicts">The keys that differ from the backup.</param>
internal sealed record RestoreReport(string BackupId, RestoreOptions Options, ConflictingKeys Conflicts)
{
    private const int ShownConflicts = 20;

    public RestoreTotals Totals { get; init; } = new();

    /// <summary>The cluster's response to the last step; null for a dry run.</summary>
    public RestoreResponse? Finished { get; init; }

    /// <summary>True if an earlier run of the same restore was interrupted.</summary>
    public bool IsRepeat { get; init; }

    /// <summary>The number of keys that were not sent, because the cluster still had them from an earlier run.</summary>
    public long AlreadyRestored { get; init; }

    /// <inheritdoc cref="BackupManifest.Local"/>
    public LocalScope? Local { get; init; }

    /// <summary>The time spent verifying the backup.</summary>
    public TimeSpan Verifying { get; init; }

    public TimeSpan Elapsed { get; init; }

    public JournalResults Journals { get; init; } = JournalResults.None;

    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>True if values of the backup were not restored, or in a dry run, would not be.</summary>
    public bool HasSkippedValues => (Options.SkipExisting && Totals.Conflicts > 0) || Totals.Damaged > 0;

    /// <summary>A restore with --overwrite does not look for existing keys, but its dry run does.</summary>
    private bool CountsExisting => Options.IsDryRun || !Options.Overwrite;

    public static string Keys(long count) => $"{count:N0} {(count == 1 ? "key" : "keys")}";

    public void Print(Terminal terminal)
    {
        // The size includes the keys that were skipped.
        var size = Options.SkipExisting && Totals.Existing > 0 ? "" : $" ({Units.Bytes(Totals.Bytes)})";
        var share = Options.Worker is { } worker ? $" as {worker.Describe([worker.Number])}" : "";
        var keys = $"{Keys(Totals.Keys)}{size} from backup {BackupId}{share}";
        terminal.WriteLine(Options.IsDryRun
            ? $"Would restore {keys}. The backup is intact, and nothing was changed."
            : $"Restored {keys} in {Units.Seconds(Elapsed.TotalSeconds)}.");
        if (AlreadyRestored > 0) terminal.WriteLine($"Keys that an interrupted run had already restored: {AlreadyRestored:N0}");
        if (Options.SkipExisting && Totals.Existing > 0)
            terminal.WriteLine($"Existing keys skipped: {Totals.Existing:N0}, of which {Totals.Conflicts:N0} differ from the backup");
        else if (Totals.Conflicts > 0) terminal.WriteLine($"Keys whose current value would be lost: {Totals.Conflicts:N0}");
        PrintConflicts(terminal);
        if (Totals.Collections > 0) terminal.WriteLine($"Redis collections among the restored keys: {Totals.Collections:N0}");
        if (Totals.Expired > 0) terminal.WriteLine($"Expired keys skipped: {Totals.Expired:N0}");
        if (Totals.Locks > 0) terminal.WriteLine($"Held locks skipped: {Totals.Locks:N0}");
        if (Finished?.Users is { Count: > 0 } users) terminal.WriteLine($"Users: {string.Join(", ", users)}");
        foreach (var line in Journals.Lines()) terminal.WriteLine(line);
        foreach (var warning in AllWarnings()) terminal.Warn(warning);
    }

    public void WriteJson(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteString("id", BackupId);
        json.WriteBoolean("dryRun", Options.IsDryRun);
        json.WriteBoolean("resumed", IsRepeat);
        json.WriteNumber("alreadyRestored", AlreadyRestored);
        json.WriteNumber("keys", Totals.Keys);
        json.WriteNumber("bytes", Totals.Bytes);
        json.WriteNumber("expired", Totals.Expired);
        json.WriteNumber("locks", Totals.Locks);
        json.WriteNumber("collections", Totals.Collections);
        if (CountsExisting)
        {
            json.WriteNumber("existing", Totals.Existing);
            json.WriteNumber("conflicts", Totals.Conflicts);
            WriteConflicts(json);
        }

        if (Finished is not null) json.WriteNumber("revisionFloor", Finished.RevisionFloor);
        json.WriteNumber("verifySeconds", Math.Round(Verifying.TotalSeconds, 3));
        json.WriteNumber("seconds", Math.Round(Elapsed.TotalSeconds, 3));
        BackupCommand.WriteArray(json, "users", Finished?.Users ?? [], json.WriteStringValue);
        BackupCommand.WriteArray(json, "hintedNodes", Totals.HintedNodes, json.WriteStringValue);
        Journals.WriteJson(json);
        BackupCommand.WriteLocal(json, Local);
        BackupCommand.WriteArray(json, "warnings", [.. AllWarnings()], json.WriteStringValue);
        json.WriteEndObject();
    }

    private static string Collections(long count) => $"{count:N0} Redis {(count == 1 ? "collection" : "collections")}";

    private void PrintConflicts(Terminal terminal)
    {
        var shown = Conflicts.Read().Take(ShownConflicts).ToList();
        foreach (var key in shown) terminal.WriteLine($"  {KvJson.Display(key, KeyArgument.LimitBytes)}");
        if (Totals.Conflicts > shown.Count)
            terminal.WriteLine($"  ... and {Totals.Conflicts - shown.Count:N0} more. To list all, run it again with --dry-run --json.");
    }

    private void WriteConflicts(Utf8JsonWriter json)
    {
        json.WriteStartArray("conflictingKeys");
        foreach (var key in Conflicts.Read())
        {
            json.WriteStartObject();
            json.WriteBytes("key", key);
            json.WriteEndObject();
            if (json.BytesPending > 64 * 1024) json.Flush();
        }

        json.WriteEndArray();
    }

    private IEnumerable<string> AllWarnings()
    {
        foreach (var warning in Warnings.Concat(Journals.Problems())) yield return warning;
        if (Options.SkipExisting && Totals.Conflicts > 0)
        {
            yield return $"The cluster has other values than the backup in {Keys(Totals.Conflicts)}, and keeps them. If clients wrote them "
                + "after a deletion, the earlier data is still missing. --prefix KEY --overwrite restores every key that begins with KEY.";
        }

        if (Options.SkipExisting && Totals.Collections > 0)
        {
            yield return $"The restore {(Options.IsDryRun ? "would bring" : "brought")} back {Collections(Totals.Collections)}. "
                + "A collection that was emptied is a missing key, so a drained queue gets its jobs again. "
                + "Use --prefix to restore only other keys.";
        }

        if (!Totals.HintedNodes.IsEmpty)
        {
            yield return $"These nodes were down, and receive the restored keys when they return: {string.Join(", ", Totals.HintedNodes)}. "
                + "Until then, those keys have fewer replicas.";
        }

        if (Totals.Damaged > 0)
            yield return $"Skipped {Collections(Totals.Damaged)} that an earlier release had restored without pages.";
    }
}
