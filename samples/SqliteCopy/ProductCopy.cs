using AkkaKv;
using Microsoft.Data.Sqlite;

/// <summary>A SQLite table with the current value of every product.</summary>
sealed class ProductCopy(string path)
{
    private const string Schema = """
        PRAGMA journal_mode = WAL;
        CREATE TABLE IF NOT EXISTS products (key TEXT PRIMARY KEY, value BLOB, range INT, is_stale INT);
        CREATE INDEX IF NOT EXISTS stale_products ON products (range) WHERE is_stale;
        CREATE TABLE IF NOT EXISTS ranges (range INT PRIMARY KEY, fencing_token INT, events INT);
        """;

    // SQLite has one writer at a time.
    private static readonly SemaphoreSlim Writer = new(1);

    private SqliteConnection? _database;

    public async Task ApplyAsync(AkkaKvFeedBatch<byte[]> batch, CancellationToken stop)
    {
        await Writer.WaitAsync(stop);
        try
        {
            Apply(_database ??= Open(), batch);
        }
        finally
        {
            Writer.Release();
        }
    }

    private static void Apply(SqliteConnection database, AkkaKvFeedBatch<byte[]> batch)
    {
        using var transaction = database.BeginTransaction();

        // A paused process may not know that another one has taken over the range.
        var isOwner = Execute(database, """
            INSERT INTO ranges VALUES (@0, @1, @2)
            ON CONFLICT DO UPDATE SET fencing_token = @1, events = events + @2 WHERE fencing_token <= @1
            """, batch.Range, batch.FencingToken, batch.Changes.Count) > 0;
        if (!isOwner) throw new InvalidOperationException("Another process has taken over this range.");

        foreach (var change in batch.Changes)
        {
            _ = change.Kind switch
            {
                // A row holds one value, so the copy shows the latest sibling until a write resolves them. change.Value would throw.
                AkkaKvChangeKind.Put => Execute(
                    database, "REPLACE INTO products VALUES (@0, @1, @2, 0)", change.Key, change.Entry.Siblings[^1], batch.Range),
                AkkaKvChangeKind.Delete => Execute(database, "DELETE FROM products WHERE key = @0", change.Key),

                // The range's keys follow a reset. The old rows stay readable meanwhile, and those that do not follow are then deleted.
                AkkaKvChangeKind.Reset => Execute(database, "UPDATE products SET is_stale = 1 WHERE range = @0", batch.Range),
                _ => Execute(database, "DELETE FROM products WHERE range = @0 AND is_stale", batch.Range),
            };
        }

        transaction.Commit();
    }

    private static int Execute(SqliteConnection database, string sql, params object[] values)
    {
        using var command = database.CreateCommand();
        command.CommandText = sql;
        foreach (var (index, value) in values.Index()) command.Parameters.AddWithValue($"@{index}", value);
        return command.ExecuteNonQuery();
    }

    private SqliteConnection Open()
    {
        var database = new SqliteConnection(new SqliteConnectionStringBuilder { DataSource = path }.ToString());
        database.Open();
        Execute(database, Schema);
        return database;
    }
}
