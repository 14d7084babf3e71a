using System.Data.Common;

namespace AkkaKv.Cli;

/// <summary>The parts of an import that differ between databases. Each driver is loaded only when its provider is used.</summary>
internal abstract class SqlProvider
{
    /// <summary>The product name, for messages.</summary>
    public abstract string Name { get; }

    public static SqlProvider For(SqlKind kind) => kind switch
    {
        SqlKind.PostgreSql => new PostgresProvider(),
        SqlKind.SqlServer => new SqlServerProvider(),
        _ => new SqliteProvider(),
    };

    /// <summary>Creates a connection without a command timeout, because a query runs for as long as the import does.</summary>
    public abstract DbConnection CreateConnection(string connectionString);

    public virtual Task OpenAsync(DbConnection connection, CancellationToken cancellationToken) => connection.OpenAsync(cancellationToken);

    public virtual DbCommand CreateCommand(DbConnection connection) => connection.CreateCommand();

    /// <summary>Returns the name that the database looks up for an unquoted identifier.</summary>
    public virtual string FoldCase(string identifier) => identifier;

    public abstract bool IsMissingTable(DbException exception);

    /// <summary>Reads a non-null column of the current row without losing information.</summary>
    /// <exception cref="FormatException">The value cannot be represented exactly.</exception>
    public abstract Field Read(DbDataReader row, int column, string name);
}
