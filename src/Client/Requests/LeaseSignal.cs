namespace AkkaKv.Protocol;

/// <summary>Watches the key of a lease for one waiter, until it is disposed of.</summary>
internal sealed class LeaseSignal(Func<WatchKeys, CancellationToken, IAsyncEnumerable<WatchBatch>> watch, ReadOnlyMemory<byte> key)
    : IDisposable
{
    private CancellationTokenSource? _stop;
    private volatile TaskCompletionSource _next = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _seesHolder;

    /// <summary>Completes when the key next changes, or the watch fails.</summary>
    public Task NextChange => _next.Task;

    /// <summary>
    /// True if the watch has seen the lease held, so that it will report the release. A watch that last saw the lease free reports nothing
    /// if a holder comes and goes between two of its reads.
    /// </summary>
    public bool SeesHolder => _seesHolder;

    /// <summary>Starts the watch, unless it has been started. An uncontended lease never needs one.</summary>
    public void Start()
    {
        if (_stop is not null) return;
        _stop = new CancellationTokenSource();
        _ = RunAsync(new WatchKeys(key) { IncludesExisting = true, OmitsValues = true }, _stop.Token);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _stop?.Cancel();
        _stop?.Dispose();
    }

    private async Task RunAsync(WatchKeys request, CancellationToken stop)
    {
        try
        {
            await foreach (var batch in watch(request, stop).ConfigureAwait(false))
            {
                if (batch.Events.IsEmpty) continue;
                var last = batch.Events.LastOrDefault(next => next is KeyChanged or KeyDeleted);
                Signal(last is null ? _seesHolder : last is KeyChanged);
            }
        }
        catch (Exception e) when (e is AkkaKvException or OperationCanceledException or ObjectDisposedException)
        {
            // The waiter polls instead. For example, a user may lack the right to read the key.
        }

        if (_seesHolder) Signal(seesHolder: false);
    }

    private void Signal(bool seesHolder)
    {
        var changed = _next;
        (_seesHolder, _next) = (seesHolder, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        changed.SetResult();
    }
}
