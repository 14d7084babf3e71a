namespace AkkaKv.Protocol;

/// <summary>Works on several logs at a time. Unlike <see cref="Parallel"/>, it needs no thread pool, so it can be simulated.</summary>
internal static class Concurrently
{
    private const int Limit = 32;

    /// <summary>Stops at the first failure, after the work that has begun is complete.</summary>
    public static async Task ForEachAsync<T>(IAsyncEnumerable<T> items, Func<T, Task> work)
    {
        var running = new List<Task>();
        try
        {
            await foreach (var item in items.ConfigureAwait(false)) await StartAsync(running, work(item)).ConfigureAwait(false);
            await Task.WhenAll(running).ConfigureAwait(false);
        }
        finally
        {
            await Task.WhenAll(running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <inheritdoc cref="ForEachAsync{T}(IAsyncEnumerable{T}, Func{T, Task})"/>
    public static Task ForEachAsync<T>(IEnumerable<T> items, Func<T, Task> work)
    {
        return ForEachAsync(EnumerateAsync(), work);

        async IAsyncEnumerable<T> EnumerateAsync()
        {
            await Task.CompletedTask.ConfigureAwait(false);
            foreach (var item in items) yield return item;
        }
    }

    private static async Task StartAsync(List<Task> running, Task started)
    {
        running.Add(started);
        if (running.Count < Limit) return;
        var completed = await Task.WhenAny(running).ConfigureAwait(false);
        running.Remove(completed);
        await completed.ConfigureAwait(false);
    }
}
