using System.Threading.Channels;

namespace AkkaKv.Protocol;

/// <summary>Ends a live query's wait for its next poll as soon as a watched key changes.</summary>
/// <remarks>
/// The query still polls, so it is correct without the watch, which may fail. The watch starts at the first wait, and its start is a
/// wakeup too, because a write may have come between the query's last read and the watch.
/// </remarks>
/// <param name="requests">Reaches the cluster.</param>
/// <param name="watch">The keys that the query reads.</param>
/// <param name="isRelevant">Whether an event ends the wait. Called on another thread.</param>
/// <param name="cancellationToken">Ends the query.</param>
internal sealed class QueryWakeup(
    PersistenceRequests requests, WatchKeys watch, Func<WatchEvent, bool> isRelevant, CancellationToken cancellationToken) : IDisposable
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(30);

    private readonly CancellationTokenSource _end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
    private readonly Channel<bool> _wakeups = Channel.CreateBounded<bool>(1);
    private Task? _watching;

    /// <summary>Returns true if a key has changed since the last call, and false once the time has passed without a change.</summary>
    public async Task<bool> WaitAsync(TimeSpan limit)
    {
        if (requests.WatchAsync(watch) is not { } batches)
        {
            await requests.WaitAsync(limit, cancellationToken).ConfigureAwait(false);
            return false;
        }

        _watching ??= WatchAsync(batches, _end.Token);
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var woken = _wakeups.Reader.WaitToReadAsync(wait.Token).AsTask();
        await Task.WhenAny(woken, requests.WaitAsync(limit, wait.Token)).ConfigureAwait(false);
        await wait.CancelAsync().ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        return _wakeups.Reader.TryRead(out _);
    }

    public void Dispose()
    {
        _end.Cancel();
        _end.Dispose();
    }

    private async Task WatchAsync(IAsyncEnumerable<WatchBatch> batches, CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            await ReadAsync(batches, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await requests.WaitAsync(RetryInterval, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task ReadAsync(IAsyncEnumerable<WatchBatch> batches, CancellationToken end)
    {
        await foreach (var batch in batches.WithCancellation(end).ConfigureAwait(false))
        {
            foreach (var item in batch.Events)
            {
                if (isRelevant(item)) _wakeups.Writer.TryWrite(true);
            }
        }
    }
}
