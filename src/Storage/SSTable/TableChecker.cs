using System.Collections.Concurrent;

namespace AkkaKv.Storage;

/// <summary>
/// Checks a store's older tables on background threads after it has opened, so that startup time does not depend on their number. This
/// reports corrupt tables before a read needs them, and fills the free cache space with their indexes and filters.
/// </summary>
internal sealed class TableChecker
{
    /// <summary>One thread would leave the disk idle while it verifies and parses.</summary>
    private const int ThreadLimit = 4;

    private const int TablesPerThread = 64;

    private readonly Thread[] _threads;
    private volatile bool _isStopping;
    private int _remaining;

    /// <summary>Starts checking. It holds references only to the current tables, so obsolete tables are deleted without delay.</summary>
    public TableChecker(IReadOnlyCollection<Table> tables)
    {
        _remaining = tables.Count;
        var queue = new ConcurrentQueue<Table>(tables);
        _threads = new Thread[Math.Min(ThreadLimit, (tables.Count + TablesPerThread - 1) / TablesPerThread)];
        for (var number = 0; number < _threads.Length; number++)
        {
            _threads[number] = new Thread(() => Run(queue)) { IsBackground = true, Name = "table check" };
            _threads[number].Start();
        }
    }

    /// <summary>The number of tables whose check has not ended.</summary>
    public int Remaining => Volatile.Read(ref _remaining);

    /// <summary>Waits for the checks of the current tables.</summary>
    public void Stop()
    {
        _isStopping = true;
        foreach (var thread in _threads)
            thread.Join();
    }

    private void Run(ConcurrentQueue<Table> tables)
    {
        while (!_isStopping && tables.TryDequeue(out var table))
        {
            Check(table);
            Interlocked.Decrement(ref _remaining);
        }
    }

    private static void Check(Table table)
    {
        if (!table.TryAcquire())
            return;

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
