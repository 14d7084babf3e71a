using System.Data.Common;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Text.RegularExpressions;

namespace AkkaKv.Cli;

/// <summary>An open connection that runs one query at a time and reports driver errors with passwords removed.</summary>
internal sealed class SqlDatabase : IAsyncDisposable
{
    private const string QueryFailed = "rejected the query";

    private readonly DbConnection _connection;
    private readonly List<string> _passwords = [];
    private DbCommand? _command;

    private SqlDatabase(SqlProvider provider, string connectionString)
    {
        Provider = provider;
        _connection = provider.CreateConnection(connectionString);
        var settings = new DbConnectionStringBuilder { ConnectionString = _connection.ConnectionString };
        foreach (string keyword in settings.Keys)
        {
            var value = (string)settings[keyword];
            if (keyword.EndsWith("password", StringComparison.OrdinalIgnoreCase))
                _passwords.Add(value);
            else if (HasPasswordSetting(value))
                throw new FormatException("A separator is missing before the password.");
        }
    }

    public SqlProvider Provider { get; }

    /// <exception cref="CliException">The connection string is invalid, or the connection failed.</exception>
    public static async Task<SqlDatabase> OpenAsync(SqlAddress address, CancellationToken cancellationToken)
    {
        var database = Create(SqlProvider.For(address.Kind), address.Text);
        try
        {
            await database.Provider.OpenAsync(database._connection, cancellationToken);
            return database;
        }
        catch (Exception exception)
        {
            await database.DisposeAsync();
            if (IsDatabaseError(exception) || IsConfigurationError(exception))
                throw database.Failure("connection failed", exception, cancellationToken);
            throw;
        }
    }

    public static string Quote(string identifier) => $"\"{identifier.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    /// <summary>Returns the SQL for a table name, which may be a keyword, contain spaces, or include a schema.</summary>
    public async Task<string> ResolveTableAsync(string name, CancellationToken cancellationToken)
    {
        if (name.AsSpan().ContainsAny("\"[`("))
            return name;
        string[] candidates = [QuoteParts(Provider.FoldCase(name)), QuoteParts(name), Quote(name)];
        foreach (var candidate in candidates.Distinct())
        {
            try
            {
                await using var empty = await ExecuteAsync($"select * from {candidate} where 1 = 0", cancellationToken);
                return candidate;
            }
            catch (Exception exception) when (IsDatabaseError(exception))
            {
                if (exception is not DbException error || !Provider.IsMissingTable(error))
                    throw Failure(QueryFailed, exception, cancellationToken);
            }
        }

        // The caller's query reports the missing table in the database's own words.
        return QuoteParts(name);

        static string QuoteParts(string qualified) => string.Join('.', qualified.Split('.').Select(part => part == "" ? "" : Quote(part)));
    }

    public Task<DbDataReader> QueryAsync(string query, CancellationToken cancellationToken) =>
        RunAsync(() => ExecuteAsync(query, cancellationToken), QueryFailed, cancellationToken);

    public Task<bool> NextRowAsync(DbDataReader rows, CancellationToken cancellationToken) =>
        RunAsync(() => rows.ReadAsync(cancellationToken), "failed while returning rows", cancellationToken);

    public void CancelQuery() => _command?.Cancel();

    public async ValueTask DisposeAsync()
    {
        if (_command is not null)
            await _command.DisposeAsync();
        await _connection.DisposeAsync();
    }

    private static SqlDatabase Create(SqlProvider provider, string connectionString)
    {
        try
        {
            return new SqlDatabase(provider, connectionString);
        }
        catch (Exception exception) when (IsConfigurationError(exception))
        {
            // The driver's message quotes the unknown keyword, which may be the rest of a password that contains a semicolon.
            throw CliException.Usage(
                $"The {provider.Name} connection string has an unknown keyword or an invalid value.",
                "Check each setting. In an ADO.NET connection string, separate settings with semicolons and quote the password: "
                + "Password=\"...\". To select another database, start with postgres:, sqlserver: or sqlite:.");
        }
    }

    /// <summary>Detects a password inside another setting, such as the user name, which an error message could quote.</summary>
    private static bool HasPasswordSetting(string value) =>
        value.Split('=').SkipLast(1).Select(part => part.TrimEnd()).Any(part =>
            part.EndsWith("password", StringComparison.OrdinalIgnoreCase) || part.EndsWith("pwd", StringComparison.OrdinalIgnoreCase));

    private static bool IsDatabaseError(Exception exception) =>
        exception is DbException or IOException or TimeoutException or SocketException or InvalidOperationException;

    private static bool IsConfigurationError(Exception exception) =>
        exception is ArgumentException or FormatException or OverflowException or KeyNotFoundException or NotSupportedException
            or CryptographicException or AuthenticationException or UnauthorizedAccessException;

    private async Task<DbDataReader> ExecuteAsync(string query, CancellationToken cancellationToken)
    {
        if (_command is not null)
            await _command.DisposeAsync();
        _command = Provider.CreateCommand(_connection);
        _command.CommandText = query;
        return await _command.ExecuteReaderAsync(cancellationToken);
    }

    private async Task<T> RunAsync<T>(Func<Task<T>> step, string summary, CancellationToken cancellationToken)
    {
        try
        {
            return await step();
        }
        catch (Exception exception) when (IsDatabaseError(exception))
        {
            throw Failure(summary, exception, cancellationToken);
        }
    }

    private CliException Failure(string summary, Exception exception, CancellationToken cancellationToken)
    {
        // Some drivers report cancellation as a database error.
        cancellationToken.ThrowIfCancellationRequested();
        // The cause of a network or TLS failure is only in the inner exception.
        var cause = exception.GetBaseException();
        var reason = cause == exception || cause is SocketException { SocketErrorCode: SocketError.Success }
            ? exception.Message
            : $"{exception.Message} ({cause.Message})";
        // Mask whole words only. Masking part of a longer word would garble the message and give the password away.
        foreach (var password in _passwords.Where(password => password.Length > 0))
            reason = Regex.Replace(reason, $@"(?<!\w){Regex.Escape(password)}(?!\w)", "***");
        return new CliException(ExitCode.Failed, $"{Provider.Name} {summary}: {reason}", error: "Database");
    }
}
