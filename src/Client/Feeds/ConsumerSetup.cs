namespace AkkaKv.Protocol;

/// <summary>Checks the feed and the settings of a consumer, and creates its checkpoints. Several workers may do so at once.</summary>
/// <remarks>
/// Every range gets a checkpoint, so that its lag counts even if no worker ever takes it. With
/// <see cref="AkkaKvFeedOptions.StartsFromNow"/>, no worker claims a checkpoint until all have a position.
/// </remarks>
internal sealed class ConsumerSetup(FeedConsumer consumer)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    /// <summary>Waits out any outage.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (!await TryRunAsync(cancellationToken)) await Task.Delay(RetryInterval, consumer.Time, cancellationToken);
    }

    /// <summary>Returns false if a worker must not start yet, because of an outage.</summary>
    /// <exception cref="AkkaKvDeclarationException">No feed covers the prefix.</exception>
    /// <exception cref="InvalidOperationException">The consumer exists with other settings.</exception>
    public async Task<bool> TryRunAsync(CancellationToken cancellationToken)
    {
        if (!await consumer.TryAsync(() => FeedCheck.RunAsync(consumer, cancellationToken))) return false;

        // A worker with the wrong settings must fail before it writes anything.
        var ranges = Enumerable.Range(0, consumer.Options.Ranges).ToList();
        var stored = new ConsumerCheckpoint?[ranges.Count];
        var wasRead = await Task.WhenAll(ranges.Select(range => consumer.TryAsync(() => ReadAsync(range))));
        var missing = ranges.Where(range => wasRead[range] && NeedsStart(stored[range])).ToList();

        // Of two new workers with different settings, only one gets past the first range.
        var wasFirstCreated = await TryCreateAsync(missing.Take(1), cancellationToken);
        var wereOthersCreated = await TryCreateAsync(missing.Skip(1), cancellationToken);

        // Unless the start must be fixed now, a checkpoint without a majority delays only its own range.
        var hasStarted = stored.Any(checkpoint => checkpoint is not null && checkpoint.Owner != Guid.Empty);
        if (hasStarted || !consumer.Options.StartsFromNow) return true;
        return !wasRead.Contains(false) && wasFirstCreated && wereOthersCreated;

        async Task ReadAsync(int range) => stored[range] = await new RangeCheckpoint(consumer, range).ReadAsync(cancellationToken);
    }

    private bool NeedsStart(ConsumerCheckpoint? stored) => stored is null || (stored.IsNew && consumer.Options.StartsFromNow);

    private async Task<bool> TryCreateAsync(IEnumerable<int> ranges, CancellationToken cancellationToken)
    {
        var results = await Task.WhenAll(ranges.Select(range => consumer.TryAsync(() => CreateAsync(range, cancellationToken))));
        return !results.Contains(false);
    }

    private async Task CreateAsync(int range, CancellationToken cancellationToken)
    {
        var token = consumer.Options.StartsFromNow ? await CurrentTokenAsync(range, cancellationToken) : "";
        await new RangeCheckpoint(consumer, range).CreateAsync(token, cancellationToken);
    }

    private async Task<string> CurrentTokenAsync(int range, CancellationToken cancellationToken)
    {
        await foreach (var batch in consumer.Client.WatchAsync(consumer.WatchOf(range), cancellationToken))
        {
            if (batch.Events.Any(item => item is WatchCaughtUp)) return batch.ResumeToken;
        }

        throw new AkkaKvUnavailableException(new NotReady("the watch ended before it was established"));
    }
}
