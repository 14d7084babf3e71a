using System.Text.Json;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>The result of a completed restore. If it was resumed, the counts and times cover only the last run.</summary>
/// <param name="Restore">The cluster's response to the last step.</param>
/// <param name="Upload">The counts.</param>
/// <param name="IsResumed">True if an earlier run had restored part of the backup.</param>
/// <param name="Verifying">The time spent verifying the backup.</param>
/// <param name="Elapsed">The total time.</param>
internal sealed record RestoreReport(RestoreResponse Restore, RestoreUpload Upload, bool IsResumed, TimeSpan Verifying, TimeSpan Elapsed)
{
    private IEnumerable<string> Warnings => Upload.Bytes == 0 && !IsResumed && Restore.Prefix is { Length: > 0 }
        ? ["The backup has no keys with this prefix.", .. Restore.Warnings]
        : Restore.Warnings;

    public void Print(Terminal terminal)
    {
        var keys = $"{Upload.Keys:N0} {(IsResumed ? "remaining " : "")}{(Upload.Keys == 1 ? "key" : "keys")}";
        terminal.WriteLine(
            $"Restored {keys} ({Units.Bytes(Upload.Bytes)}) from backup {Restore.BackupId} in {Units.Seconds(Elapsed.TotalSeconds)}.");
        if (Upload.Expired > 0) terminal.WriteLine($"Expired keys skipped: {Upload.Expired:N0}");
        if (Upload.Locks > 0) terminal.WriteLine($"Held locks skipped: {Upload.Locks:N0}");
        if (Restore.Users is { Count: > 0 } users) terminal.WriteLine($"Users: {string.Join(", ", users)}");
        foreach (var warning in Warnings) terminal.Warn(warning);
    }

    public void WriteJson(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteString("id", Restore.BackupId);
        json.WriteBoolean("resumed", IsResumed);
        json.WriteNumber("keys", Upload.Keys);
        json.WriteNumber("bytes", Upload.Bytes);
        json.WriteNumber("expired", Upload.Expired);
        json.WriteNumber("locks", Upload.Locks);
        json.WriteNumber("revisionFloor", Restore.RevisionFloor);
        json.WriteNumber("verifySeconds", Math.Round(Verifying.TotalSeconds, 3));
        json.WriteNumber("seconds", Math.Round(Elapsed.TotalSeconds, 3));
        BackupCommand.WriteArray(json, "users", Restore.Users ?? [], json.WriteStringValue);
        BackupCommand.WriteArray(json, "warnings", Warnings, json.WriteStringValue);
        json.WriteEndObject();
    }
}
