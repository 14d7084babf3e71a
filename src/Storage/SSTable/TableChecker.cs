namespace AkkaKv.Storage;

/// <summary>
/// Checks a store's older tables on a background thread after it has opened, so that startup time does not depend on their number. This
/// reports corrupt tables before a read needs them, and fills the free cache space with their indexes and filters.
/// </summary>
internal sealed class TableChecker
{
    private readonly Thread? _thread;
    private volatile bool _isStopping;

    /// <summary>Starts checking. It holds a reference only to the current table, so obsolete tables are deleted without delay.</summary>
    public TableChecker(IReadOnlyCollection<Table> tables)
    {
        if (tables.Count == 0)
            return;

        var queue = new Queue<Table>(tables);
        _thread = new Thread(() => Run(queue)) { IsBackground = true, Name = "table check" };
        _thread.Start();
    }

    /// <summary>Waits for the check of the current table.</summary>
    public void Stop()
    {
        _isStopping = true;
        _thread?.Join();
    }

    private void Run(Queue<Table> tables)
    {
        while (!_isStopping && tables.TryDequeue(out var table))
        {
            if (!table.TryAcquire())
                continue;

            try
            {
                table.Check();
            }
            catch (Exception error) when (error is IOException or StorageException)
            {
                // This is not corruption. The next read of the table retries, and reports the error.
            }
            finally
            {
                table.Release();
            }
        }
    }
}
