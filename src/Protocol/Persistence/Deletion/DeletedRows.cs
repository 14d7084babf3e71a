namespace AkkaKv.Protocol;

/// <summary>Removes the rows whose events are all deleted, unless a backup may need them (<see cref="RunningBackups"/>).</summary>
internal sealed class DeletedRows
{
    private readonly LogRows _rows;
    private readonly PersistenceRequests _requests;
    private readonly PersistenceSettings _settings;
    private readonly RunningBackups _backups;
    private readonly DeferredRemovals _deferred;

    public DeletedRows(LogRows rows, PersistenceRequests requests, PersistenceSettings settings, CancellationToken stopped)
    {
        _rows = rows;
        _requests = requests;
        _settings = settings;
        _backups = new RunningBackups(requests);
        _deferred = new DeferredRemovals(requests, RemoveAsync, stopped);
    }

    /// <summary>Raised after rows of an application's actor have been removed.</summary>
    public event Action? Removed;

    public void RemoveLater(string persistenceId) => _deferred.Add(persistenceId);

    /// <summary>Removes an actor's deleted rows now, or in the background if a backup is running.</summary>
    /// <exception cref="AkkaKvException">The cluster failed. Retrying completes the removal.</exception>
    public async Task RemoveAsync(string persistenceId, CancellationToken cancellationToken)
    {
        var operation = _requests.Begin(cancellationToken);
        // Read the head first. A backup that begins after the second read then contains this deletion, and does not need the rows.
        var head = await _rows.ReadHeadAsync(persistenceId, operation).ConfigureAwait(false);
        var running = await _backups.ReadAsync(_rows.PrefixOf(persistenceId), operation).ConfigureAwait(false);
        if (running.Count > 0)
        {
            RemoveLater(persistenceId);
            return;
        }

        for (long? row = head.PurgedTo + 1; row <= head.DeletedTo;)
            row = await RemoveFromAsync(persistenceId, row.Value, head.DeletedTo, cancellationToken).ConfigureAwait(false);
        if (head.Holds is not { IsEmpty: false } ended) return;
        await _rows.ChangeHeadAsync(
            persistenceId, current => current with { Holds = current.Holds?.Without(ended) }, _requests.Begin(cancellationToken))
            .ConfigureAwait(false);
    }

    /// <summary>Removes consecutive rows. Returns the row with which to continue, or null if that row still has events.</summary>
    private async Task<long?> RemoveFromAsync(string persistenceId, long first, long deletedTo, CancellationToken cancellationToken)
    {
        var next = first;
        var hasEventsLeft = false;
        var batch = new List<(long Row, ReadOnlyMemory<byte> Context)>();
        await foreach (var (row, state) in _rows.FromAsync(persistenceId, first).ConfigureAwait(false))
        {
            var last = state.Accepted!.Entry!.Last;
            hasEventsLeft = last > deletedTo;
            if (hasEventsLeft) break;
            batch.Add((row, state.Context));
            next = last + 1;
            if (batch.Count == _settings.ReadAhead) await RemoveBatchAsync().ConfigureAwait(false);
        }

        // An interrupted removal leaves some rows of its last batch, so the next one may follow a gap.
        if (!hasEventsLeft && next <= deletedTo)
            next = await _rows.FirstRowAsync(persistenceId, next, deletedTo).ConfigureAwait(false) ?? deletedTo + 1;
        if (next > first) await RemoveBatchAsync().ConfigureAwait(false);
        return hasEventsLeft ? null : next;

        async Task RemoveBatchAsync()
        {
            var operation = _requests.Begin(cancellationToken);
            await Task.WhenAll(batch.Select(one => _requests.DeleteAsync(_rows.KeyOf(persistenceId, one.Row), one.Context, operation)))
                .ConfigureAwait(false);
            await _rows.NoteAsync(persistenceId, new JournalHead(0, 0, next - 1, 0), operation).ConfigureAwait(false);
            batch.Clear();
            if (!ReservedKeys.IsInternal(_rows.PrefixOf(persistenceId))) Removed?.Invoke();
        }
    }
}
