namespace AkkaKv.Protocol;

/// <summary>
/// Runs actions for the same key one after the other, and those for different keys in parallel. Keeps nothing for idle keys. Thread-safe.
/// </summary>
internal sealed class KeyedAsyncLock
{
    private readonly Dictionary<string, Task> _last = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();

    /// <summary>The number of keys with an action that runs or waits.</summary>
    public int Count
    {
        get
        {
            lock (_lock) return _last.Count;
        }
    }

    /// <summary>Runs an action after all earlier actions for the key have ended, whether they succeeded or not.</summary>
    public async Task<T> RunAsync<T>(string key, Func<Task<T>> action)
    {
        // The next action starts on the thread that ends this one, which keeps the simulation deterministic.
        var done = new TaskCompletionSource();
        Task? before;
        lock (_lock)
        {
            before = _last.GetValueOrDefault(key);
            _last[key] = done.Task;
        }

        try
        {
            if (before is not null) await before.ConfigureAwait(false);
            return await action().ConfigureAwait(false);
        }
        finally
        {
            lock (_lock)
            {
                if (_last[key] == done.Task) _last.Remove(key);
            }

            done.SetResult();
        }
    }
}
