namespace AkkaKv.Protocol;

/// <summary>The checkpoint of a range. Only the worker that has claimed it last can save it. Thread-safe.</summary>
/// <remarks>Reading, creating and claiming throw <see cref="InvalidOperationException"/> if the consumer has other settings.</remarks>
internal sealed class RangeCheckpoint(FeedConsumer consumer, int range)
{
    private readonly string _key = ConsumerKeys.CheckpointOf(consumer.Name, range);
    private readonly Lock _gate = new();
    private volatile ConsumerCheckpoint? _current;

    /// <summary>The state in the cluster; null if the outcome of the last write is unknown.</summary>
    private ConsumerCheckpoint? _stored;

    /// <summary>Each save waits for the one before it. Guarded by <see cref="_gate"/>.</summary>
    private Task _lastSave = Task.CompletedTask;

    /// <summary>The state that the next <see cref="SaveAsync"/> stores. The checkpoint must have been claimed.</summary>
    public ConsumerCheckpoint Current
    {
        get => _current!;
        set => _current = value;
    }

    /// <summary>Returns null if there is no checkpoint.</summary>
    public async Task<ConsumerCheckpoint?> ReadAsync(CancellationToken cancellationToken)
    {
        var get = new Get(_key);
        var reply = await consumer.Client.SendAsync(get, cancellationToken);
        if (reply is RequestFailure failure) throw RequestBuilder.ExceptionOf(failure, get);
        return reply is Found found ? Decode(found.Versions[0].Value.ToArray()) : null;
    }

    /// <summary>Stores the checkpoint without claiming it. A range that has started keeps its position.</summary>
    /// <param name="token">Where the range starts; empty to start with the existing keys.</param>
    /// <param name="cancellationToken">Stops the wait.</param>
    public Task CreateAsync(string token, CancellationToken cancellationToken)
    {
        return consumer.Port.UpdateAsync(_key, Create, cancellationToken);

        byte[] Create(byte[]? value)
        {
            var stored = Decode(value);
            var next = stored.IsNew && token.Length > 0 ? stored with { Token = token, WaitingSince = null } : stored;
            return next.Encode();
        }
    }

    /// <summary>Reads the checkpoint, and keeps the range's earlier workers from changing it.</summary>
    /// <exception cref="OperationCanceledException">The lock has expired.</exception>
    public async Task ClaimAsync(IRangeLock rangeLock, CancellationToken cancellationToken)
    {
        var owner = consumer.NewId();
        await consumer.Port.UpdateAsync(_key, Claim, cancellationToken);
        _stored = Current;

        byte[] Claim(byte[]? value)
        {
            // A worker that was paused would take the checkpoint from its successor.
            if (!rangeLock.IsHeld) throw new OperationCanceledException("The lock expired before its checkpoint was claimed.");
            Current = Decode(value) with { Owner = owner };
            return Current.Encode();
        }
    }

    /// <summary>Stores the current state if it has changed. Returns false if another worker has claimed the range.</summary>
    public Task<bool> SaveAsync(CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            var save = SaveAfterAsync(_lastSave, cancellationToken);
            _lastSave = save;
            return save;
        }
    }

    private async Task<bool> SaveAfterAsync(Task previous, CancellationToken cancellationToken)
    {
        await previous.ConfigureAwait(FeedConsumer.IgnoreFailure);
        var next = Current;
        if (next == _stored) return true;
        var isOwner = true;
        _stored = null;
        await consumer.Port.UpdateAsync(_key, Replace, cancellationToken);
        if (isOwner) _stored = next;
        return isOwner;

        // A checkpoint that an operator has deleted is stored again.
        byte[] Replace(byte[]? stored)
        {
            isOwner = stored is null || ConsumerCheckpoint.Decode(stored)?.Owner == next.Owner;
            return isOwner ? next.Encode() : stored!;
        }
    }

    /// <summary>Returns a new checkpoint for no value.</summary>
    private ConsumerCheckpoint Decode(byte[]? value)
    {
        if (value is null) return new(consumer.Prefix, consumer.Options.Ranges, Guid.Empty) { WaitingSince = consumer.UnixSeconds };
        var next = $"Use another name, or stop the consumer and delete the keys under '{ConsumerKeys.Prefix}{consumer.Name}/'.";
        if (ConsumerCheckpoint.Decode(value) is not { } stored)
            throw new InvalidOperationException($"'{_key}' is not a checkpoint. {next}");
        return (stored.Prefix, stored.Ranges) == (consumer.Prefix, consumer.Options.Ranges)
            ? stored
            : throw new InvalidOperationException(
                $"The consumer '{consumer.Name}' processes the prefix '{stored.Prefix}' in {stored.Ranges} ranges. {next}");
    }
}
