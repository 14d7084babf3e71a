using System.Data.Common;
using System.IO.Hashing;
using System.Runtime.CompilerServices;

namespace AkkaKv.Cli;

/// <summary>Streams the rows of a query or table.</summary>
internal sealed class SqlSource : IRecordSource
{
    private readonly SqlAddress _address;
    private readonly SqlQuery _query;
    private readonly RecordFields _rules;
    private SqlDatabase? _database;

    /// <param name="address">The database.</param>
    /// <param name="query">The query, or the name of a table.</param>
    /// <param name="rules">Converts columns to records.</param>
    public SqlSource(SqlAddress address, SqlQuery query, RecordFields rules)
    {
        _address = address;
        _query = query;
        _rules = rules;
    }

    /// <summary>The row count is unknown until the query ends.</summary>
    public double? Progress => null;

    public string PlaceOf(long line) => $"row {line}";

    public async IAsyncEnumerable<SourceItem> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        _database = await SqlDatabase.OpenAsync(_address, cancellationToken);
        await using var rows = await _database.QueryAsync(await BuildQueryAsync(_database, cancellationToken), cancellationToken);
        var isAtEnd = false;
        try
        {
            var columns = ColumnsOf(rows);
            _rules.Notices?.Add($"Reading rows from {_database.Provider.Name}.");
            var keyColumns = KeyColumnsOf(columns);
            var keys = 0UL;
            for (var number = 1L; await _database.NextRowAsync(rows, cancellationToken); number++)
            {
                foreach (var key in keyColumns)
                    keys = XxHash3.HashToUInt64(KeyOf(rows, columns, key), (long)keys);
                yield return new SourceItem(number, new ImportPosition(number, 0, keys), () => Parse(rows, columns));
            }

            isAtEnd = true;
        }
        finally
        {
            // Closing a reader drains the remaining rows unless the query is canceled.
            if (!isAtEnd)
                _database.CancelQuery();
        }
    }

    public ValueTask DisposeAsync() => _database?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <summary>A resumable table import is sorted by key, so that each run sees the rows in the same order.</summary>
    private async Task<string> BuildQueryAsync(SqlDatabase database, CancellationToken cancellationToken)
    {
        if (_query.Table is not { } table)
            return _query.Text;
        var query = "select * from " + await database.ResolveTableAsync(table, cancellationToken);
        if (!_query.IsResumable)
            return query;
        await using var empty = await database.QueryAsync(query + " where 1 = 0", cancellationToken);
        var columns = ColumnsOf(empty);
        return $"{query} order by {string.Join(", ", KeyColumnsOf(columns).Select(key => SqlDatabase.Quote(columns[key])))}";
    }

    /// <summary>The positions of the template's columns, or of the first key column.</summary>
    private List<int> KeyColumnsOf(List<string> columns)
    {
        var keys = Enumerable.Range(0, columns.Count).Where(column => _rules.HasKey([columns[column]])).ToList();
        return _rules.Options.KeyTemplate is null ? keys[..1] : keys;
    }

    private List<string> ColumnsOf(DbDataReader rows)
    {
        var columns = Enumerable.Range(0, rows.FieldCount).Select(rows.GetName).ToList();
        try
        {
            _rules.Check(columns);
            return columns;
        }
        catch (FormatException exception)
        {
            throw new CliException(
                ExitCode.Failed,
                $"The columns cannot be imported: {exception.Message}",
                "Specify the key with --key COLUMN, or select and rename columns: --query 'select id as key, name as value from ...'",
                "BadInput");
        }
    }

    private ImportRecord Parse(DbDataReader row, List<string> columns) =>
        _rules.ToRecord([.. Enumerable.Range(0, columns.Count).Select(column => ReadField(row, columns, column))]);

    /// <summary>Returns the key for the resume checksum. <see cref="Parse"/> reports an unreadable key.</summary>
    private byte[] KeyOf(DbDataReader row, List<string> columns, int key)
    {
        try
        {
            return ReadField(row, columns, key).Bytes;
        }
        catch (FormatException)
        {
            return [];
        }
    }

    private Field ReadField(DbDataReader row, List<string> columns, int column)
    {
        var name = columns[column];
        var field = row.IsDBNull(column) ? Field.Null(name) : _database!.Provider.Read(row, column, name);
        return field.Bytes.Length <= LineReader.LimitBytes
            ? field
            : throw new FormatException($"column \"{name}\" is too large to import ({field.Bytes.Length:N0} bytes)");
    }
}

/// <summary>The rows to import.</summary>
/// <param name="Text">The query.</param>
/// <param name="Table">The table name from --table; null for --query.</param>
/// <param name="IsResumable">True if the progress is saved.</param>
internal sealed record SqlQuery(string Text, string? Table, bool IsResumable);
