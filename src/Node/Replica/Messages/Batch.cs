using System.Runtime.InteropServices;
using Akka.Actor;

namespace AkkaKv.Node;

/// <summary>
/// Several messages of one kind to one actor, in order. The actor handles a batch exactly like the same messages sent one by one, but its
/// mailbox, and often another thread, is woken only once.
/// </summary>
/// <remarks>The receiver disposes of a batch when it has handled the messages, which lets the sender reuse it.</remarks>
/// <param name="items">At least one message by the time the batch is sent.</param>
internal sealed class Batch<T>(List<T> items) : INoSerializationVerificationNeeded, IDisposable
    where T : notnull
{
    /// <summary>A batch gives up memory that a burst has added beyond this many messages.</summary>
    private const int KeptCapacity = 1024;

    private volatile bool _isFree;

    public IReadOnlyList<T> Items => items;

    public ReadOnlySpan<T> Span => CollectionsMarshal.AsSpan(items);

    public void Add(in T item) => items.Add(item);

    /// <summary>Takes the batch for reuse if its receiver is done with it. Only the sender may call this.</summary>
    public bool TryReuse()
    {
        if (!_isFree) return false;
        _isFree = false;
        return true;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        items.Clear();
        if (items.Capacity > KeptCapacity) items.Capacity = KeptCapacity;
        _isFree = true;
    }
}

/// <summary>
/// Buffers the messages that an actor produces while it handles one message, then sends one <see cref="Batch{T}"/> per target. An incoming
/// batch is therefore forwarded as a batch, and no message waits for later ones.
/// </summary>
/// <remarks>Not thread-safe. Bounded by the output of one handled message.</remarks>
internal sealed class Outgoing<T>
    where T : notnull
{
    private const int KeptBatches = 16;

    // A node has only a few stores, coordinators and lanes, so a linear search is faster than a dictionary.
    private readonly List<(IActorRef Target, Batch<T> Batch)> _targets = new(4);

    /// <summary>The latest batches, free or not. One that its receiver never disposes of is eventually replaced.</summary>
    private readonly List<Batch<T>> _kept = [];

    /// <summary>Buffers a message until the next <see cref="Flush"/>.</summary>
    public void Add(IActorRef target, in T item)
    {
        foreach (var (known, batch) in CollectionsMarshal.AsSpan(_targets))
        {
            if (!ReferenceEquals(known, target)) continue;
            batch.Add(item);
            return;
        }

        _targets.Add((target, TakeBatch()));
        _targets[^1].Batch.Add(item);
    }

    /// <summary>Sends the buffered messages, preserving their order per target.</summary>
    public void Flush(IActorRef sender)
    {
        if (_targets.Count == 0) return;
        foreach (var (target, batch) in _targets)
        {
            if (batch.Span is [var only])
            {
                batch.Dispose();
                target.Tell(only, sender);
            }
            else
            {
                target.Tell(batch, sender);
            }
        }

        _targets.Clear();
    }

    private Batch<T> TakeBatch()
    {
        foreach (var batch in _kept)
        {
            if (batch.TryReuse()) return batch;
        }

        if (_kept.Count == KeptBatches) _kept.RemoveAt(0);
        _kept.Add(new Batch<T>([]));
        return _kept[^1];
    }
}
