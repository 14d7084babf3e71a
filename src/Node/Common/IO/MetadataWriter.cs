namespace AkkaKv.Node;

/// <summary>
/// Runs the file writes that event loops request, such as those of purge numbers and dot epochs, on the thread pool. They run one at a time
/// and in order, so a slow disk occupies only one thread. Each caller limits the writes that it has queued. Thread-safe.
/// </summary>
internal sealed class MetadataWriter
{
    private readonly Lock _gate = new();
    private Task _last = Task.CompletedTask;
    private bool _isClosed;

    /// <summary>Queues a write. The task faults if the write throws or the writer is closed.</summary>
    public Task RunAsync(Action write)
    {
        lock (_gate)
        {
            if (_isClosed) return Task.FromException(new IOException("the data directory is closed"));
            return _last = _last.ContinueWith(_ => write(), TaskScheduler.Default);
        }
    }

    /// <summary>Waits for the queued writes and rejects later ones, so that none runs after the data directory is unlocked.</summary>
    public async Task CloseAsync()
    {
        lock (_gate) _isClosed = true;
        await _last.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
