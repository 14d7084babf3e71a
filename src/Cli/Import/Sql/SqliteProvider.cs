using System.Data.Common;
using System.Text.Unicode;
using Microsoft.Data.Sqlite;

namespace AkkaKv.Cli;

internal sealed class SqliteProvider : SqlProvider
{
    public override string Name => "SQLite";

    public override DbConnection CreateConnection(string connectionString)
    {
        var isPath = !connectionString.Contains('=', StringComparison.Ordinal) || File.Exists(connectionString);
        var settings = isPath ? new SqliteConnectionStringBuilder { DataSource = connectionString } : new(connectionString);
        // The default mode would create a database if the path is misspelled.
        if (settings.Mode == SqliteOpenMode.ReadWriteCreate)
            settings.Mode = SqliteOpenMode.ReadOnly;
        settings.Pooling = false;
        return new SqliteConnection(settings.ConnectionString);
    }

    public override bool IsMissingTable(DbException exception) => exception.Message.Contains("no such table", StringComparison.Ordinal);

    public override Field Read(DbDataReader row, int column, string name)
    {
        var value = row.GetValue(column);
        if (value is not string)
            return SqlValue.ToField(name, value);

        // SQLite does not validate text, and the driver replaces invalid bytes with U+FFFD, so check the raw bytes.
        // In a UTF-16 database, GetValue has already made SQLite convert them to UTF-8.
        var bytes = row.GetFieldValue<byte[]>(column);
        return Utf8.IsValid(bytes)
            ? new Field(name, row.GetDataTypeName(column) is "json" or "jsonb" ? FieldType.Json : FieldType.Text, bytes)
            : throw new FormatException(
                $"column \"{name}\" is not valid UTF-8; to keep its bytes, use --query with cast(\"{name}\" as blob) as \"{name}\"");
    }
}
