namespace AkkaKv.Protocol;

/// <summary>Removes the deleted rows of actors in the background once no backup is running. Thread-safe.</summary>
/// <remarks>The list is only an optimization: an actor's next recovery or deletion finds the holds in its keys again.</remarks>
/// <param name="requests">The cluster.</param>
/// <param name="remove">Removes an actor's deleted rows, or adds the actor again if another backup has begun.</param>
/// <param name="stopped">Ends the background work.</param>
internal sealed class DeferredRemovals(
    PersistenceRequests requests, Func<string, CancellationToken, Task> remove, CancellationToken stopped)
{
    private const int ActorLimit = 100_000;

    /// <summary>Not a divisor of a minute, so that the polls do not always meet a backup that runs every minute.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(7);

    private readonly RunningBackups _backups = new(requests);
    private readonly HashSet<string> _actors = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();
    private bool _isRunning;

    public void Add(string persistenceId)
    {
        lock (_lock)
        {
            if (_actors.Count < ActorLimit) _actors.Add(persistenceId);
            if (_isRunning) return;
            _isRunning = true;
        }

        _ = RunAsync();
    }

    private async Task RunAsync()
    {
        do
        {
            await requests.WaitAsync(PollInterval, CancellationToken.None).ConfigureAwait(false);
            if (stopped.IsCancellationRequested) return;
            // After a failure, the other actors wait for the next poll.
            await RemoveAllAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        while (!TryFinish());
    }

    private async Task RemoveAllAsync()
    {
        var running = await _backups.ReadAsync(requests.Begin(stopped)).ConfigureAwait(false);
        if (running.Count > 0) return;
        List<string> actors;
        lock (_lock) actors = [.. _actors];
        foreach (var persistenceId in actors)
        {
            lock (_lock) _actors.Remove(persistenceId);
            try
            {
                await remove(persistenceId, stopped).ConfigureAwait(false);
            }
            catch (AkkaKvException e) when (e.Failure.IsTransient)
            {
                Add(persistenceId);
            }
        }
    }

    private bool TryFinish()
    {
        lock (_lock)
        {
            _isRunning = _actors.Count > 0;
            return !_isRunning;
        }
    }
}
