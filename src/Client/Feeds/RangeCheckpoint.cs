namespace AkkaKv.Protocol;

/// <summary>The checkpoint of a range whose lock this worker holds. Thread-safe.</summary>
internal sealed class RangeCheckpoint(FeedConsumer consumer, int range) : IDisposable
{
    private readonly string _key = ConsumerKeys.CheckpointOf(consumer.Name, range);
    private readonly SemaphoreSlim _writing = new(1);
    private volatile ConsumerCheckpoint _current = new(consumer.Prefix, consumer.Options.Ranges, Guid.NewGuid());
    private ConsumerCheckpoint? _stored;

    /// <summary>The state that the next <see cref="SaveAsync"/> stores.</summary>
    public ConsumerCheckpoint Current
    {
        get => _current;
        set => _current = value;
    }

    /// <summary>Compares the stored checkpoint, if any, with the consumer's settings. It needs no lock, and changes nothing.</summary>
    /// <exception cref="InvalidOperationException">The consumer exists with other settings.</exception>
    public async Task VerifyAsync(CancellationToken cancellationToken)
    {
        var reply = await consumer.Client.SendAsync(new Get(_key), cancellationToken).ConfigureAwait(false);
        if (reply is Found { Versions: [var stored] }) Claimed(Current, stored.Value.ToArray());
    }

    /// <summary>Reads the checkpoint, and keeps the range's earlier workers from changing it.</summary>
    /// <exception cref="InvalidOperationException">The consumer exists with other settings.</exception>
    public async Task ClaimAsync(CancellationToken cancellationToken)
    {
        var fresh = Current;
        await consumer.UpdateAsync(_key, stored => (Current = Claimed(fresh, stored)).Encode(), cancellationToken).ConfigureAwait(false);
        _stored = Current;
    }

    /// <summary>Stores the current state if it has changed. Returns false if another worker has claimed the range.</summary>
    public async Task<bool> SaveAsync(CancellationToken cancellationToken)
    {
        await _writing.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            var (next, isOwner) = (Current, true);
            if (next == _stored) return true;
            await consumer.UpdateAsync(_key, Replace, cancellationToken).ConfigureAwait(false);
            if (isOwner) _stored = next;
            return isOwner;

            // A checkpoint that an operator has deleted is stored again.
            byte[] Replace(byte[]? stored)
            {
                isOwner = stored is null || ConsumerCheckpoint.Decode(stored)?.Owner == next.Owner;
                return isOwner ? next.Encode() : stored!;
            }
        }
        finally
        {
            _writing.Release();
        }
    }

    public void Dispose() => _writing.Dispose();

    private ConsumerCheckpoint Claimed(ConsumerCheckpoint fresh, byte[]? value)
    {
        if (value is null) return fresh;
        var next = $"Use another name, or stop the consumer and delete the keys under '{ConsumerKeys.Prefix}{consumer.Name}/'.";
        if (ConsumerCheckpoint.Decode(value) is not { } stored)
            throw new InvalidOperationException($"'{_key}' is not a checkpoint. {next}");
        return (stored.Prefix, stored.Ranges) == (fresh.Prefix, fresh.Ranges)
            ? stored with { Owner = fresh.Owner }
            : throw new InvalidOperationException(
                $"The consumer '{consumer.Name}' processes the prefix '{stored.Prefix}' in {stored.Ranges} ranges. {next}");
    }
}
