using System.CommandLine;
using System.Text.Json;
using System.Text.Unicode;

namespace AkkaKv.Cli;

/// <summary><c>akkakv backup</c>, and what its subcommands share.</summary>
internal static class BackupCommand
{
    private const string Description = "Back up and restore a running cluster.";

    public static Command Create(Terminal terminal) => Create(terminal, BackupEnvironment.Of(terminal));

    public static Command Create(Terminal terminal, BackupEnvironment environment) => new("backup", Description)
    {
        BackupCreateCommand.Create(terminal, environment),
        BackupListCommand.Create(terminal, environment),
        BackupVerifyCommand.Create(terminal, environment),
        BackupRestoreCommand.Create(terminal, environment),
    };

    public static Argument<string> TargetArgument() => new("TARGET")
    {
        Description = "A directory, or s3://BUCKET/PREFIX with AWS credentials (keys, a profile or a role) "
            + "and AWS_REGION or AWS_ENDPOINT_URL",
    };

    /// <summary>Writes a backup's properties into a JSON object.</summary>
    public static void WriteProperties(Utf8JsonWriter writer, BackupSummary backup)
    {
        writer.WriteString("id", backup.Id);
        if (backup.Problem is not null) writer.WriteString("problem", backup.Problem);
        if (backup.IsArchived) writer.WriteBoolean("archived", true);
        if (backup.PartialReason is not null) writer.WriteString("partialReason", backup.PartialReason);
        if (backup.ClusterId is not { } cluster) return;
        writer.WriteString("clusterId", cluster);
        if (backup.ParentId is not null) writer.WriteString("parentId", backup.ParentId);
        writer.WriteString("startedAt", backup.StartedAt.UtcDateTime);
        writer.WriteString("completedAt", backup.CompletedAt.UtcDateTime);
        writer.WriteNumber("keys", backup.Keys);
        writer.WriteNumber("bytes", backup.StoredBytes);
        WriteLocal(writer, backup.Local);
        WriteGaps(writer, backup.Gaps);
    }

    /// <summary>Writes the property <c>local</c>, unless the backup is complete.</summary>
    public static void WriteLocal(Utf8JsonWriter writer, LocalScope? local)
    {
        if (local is null) return;
        writer.WriteStartObject("local");
        writer.WriteString("dataCenter", local.DataCenter);
        writer.WriteString("mode", local.Mode);
        if (local.CaughtUpTo is { } time) writer.WriteString("caughtUpTo", time.UtcDateTime);
        WriteOmitted(writer, local.OmittedKeys);
        writer.WriteEndObject();
    }

    public static void WarnOfPartial(IEnumerable<BackupSummary> backups, Terminal terminal)
    {
        foreach (var backup in backups.Where(backup => backup.PartialReason is not null))
            terminal.Warn(BackupSummary.PartialWarning(backup.Id, backup.PartialReason!));
    }

    public static void WriteArray<T>(Utf8JsonWriter writer, string name, IEnumerable<T> items, Action<T> write)
    {
        writer.WriteStartArray(name);
        foreach (var item in items) write(item);
        writer.WriteEndArray();
    }

    private static void WriteGaps(Utf8JsonWriter writer, BackupGaps? gaps)
    {
        if (gaps is null) return;
        writer.WriteStartObject("gaps");
        WriteArray(writer, "nodes", gaps.Nodes, writer.WriteStringValue);
        WriteArray(writer, "partitions", gaps.Partitions, writer.WriteNumberValue);
        WriteArray(writer, "missingPartitions", gaps.MissingPartitions, writer.WriteNumberValue);
        writer.WriteBoolean("unconfirmed", gaps.IsUnconfirmed);
        WriteOmitted(writer, gaps.OmittedKeys);
        writer.WriteEndObject();
    }

    private static void WriteOmitted(Utf8JsonWriter writer, IReadOnlyList<byte[]>? keys) => WriteArray(writer, "omitted", keys ?? [], key =>
    {
        writer.WriteStartObject();
        if (Utf8.IsValid(key)) writer.WriteString("key", key);
        else writer.WriteBase64String("key64", key);
        writer.WriteEndObject();
    });
}
