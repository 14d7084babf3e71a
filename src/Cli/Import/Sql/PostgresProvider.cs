using System.Data.Common;
using Npgsql;

namespace AkkaKv.Cli;

/// <summary>
/// Requests every column in PostgreSQL's text format, which is exact for all types. The driver's .NET types are not: they cannot hold
/// netmasks, infinite or BC dates, or numbers with more than 28 digits.
/// </summary>
internal sealed class PostgresProvider : SqlProvider
{
    public override string Name => "PostgreSQL";

    public override DbConnection CreateConnection(string connectionString)
    {
        var settings = new NpgsqlConnectionStringBuilder(connectionString) { CommandTimeout = 0, IncludeErrorDetail = false };
        settings.ApplicationName ??= "akkakv";
        if (string.IsNullOrEmpty(settings.Host))
        {
            throw CliException.Usage(
                "The PostgreSQL connection string has no host.",
                "Use postgres://HOST/DATABASE, or postgres:///DATABASE?host=/var/run/postgresql for a Unix socket.");
        }

        return new NpgsqlConnection(settings.ConnectionString);
    }

    public override async Task OpenAsync(DbConnection connection, CancellationToken cancellationToken)
    {
        await connection.OpenAsync(cancellationToken);
        // A server or role can override the output formats that PostgresText expects.
        await using var command = connection.CreateCommand();
        command.CommandText = "set datestyle = 'ISO'; set intervalstyle = 'postgres'; set bytea_output = 'hex'; set extra_float_digits = 3";
        await command.ExecuteNonQueryAsync(cancellationToken);
    }

    public override DbCommand CreateCommand(DbConnection connection) =>
        new NpgsqlCommand { Connection = (NpgsqlConnection)connection, AllResultTypesAreUnknown = true };

    public override string FoldCase(string identifier) =>
        string.Concat(identifier.Select(character => char.IsAsciiLetterUpper(character) ? char.ToLowerInvariant(character) : character));

    public override bool IsMissingTable(DbException exception) => exception.SqlState == PostgresErrorCodes.UndefinedTable;

    public override Field Read(DbDataReader row, int column, string name) =>
        PostgresText.ToField(name, row.GetString(column), ((NpgsqlDataReader)row).GetPostgresType(column));
}
