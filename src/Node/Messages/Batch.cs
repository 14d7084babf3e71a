using Akka.Actor;

namespace AkkaKv.Node;

/// <summary>
/// Several messages of one kind to one actor, in order. The actor handles a batch exactly like the same messages sent one by one, but its
/// mailbox, and often another thread, is woken only once.
/// </summary>
/// <param name="Items">At least one message.</param>
internal sealed record Batch<T>(IReadOnlyList<T> Items) : INoSerializationVerificationNeeded
    where T : notnull;

/// <summary>
/// Buffers the messages that an actor produces while it handles one message, then sends one <see cref="Batch{T}"/> per target. An incoming
/// batch is therefore forwarded as a batch, and no message waits for later ones.
/// </summary>
/// <remarks>Not thread-safe. Bounded by the output of one handled message.</remarks>
internal sealed class Outgoing<T>
    where T : notnull
{
    // A node has only a few stores, coordinators and lanes, so a linear search is faster than a dictionary.
    private readonly List<(IActorRef Target, List<T> Items)> _targets = new(4);

    /// <summary>Buffers a message until the next <see cref="Flush"/>.</summary>
    public void Add(IActorRef target, T item)
    {
        foreach (var (known, items) in _targets)
        {
            if (!ReferenceEquals(known, target)) continue;
            items.Add(item);
            return;
        }

        _targets.Add((target, [item]));
    }

    /// <summary>Sends the buffered messages, preserving their order per target.</summary>
    public void Flush(IActorRef sender)
    {
        if (_targets.Count == 0) return;
        foreach (var (target, items) in _targets)
        {
            if (items.Count == 1) target.Tell(items[0], sender);
            else target.Tell(new Batch<T>(items), sender);
        }

        _targets.Clear();
    }
}
