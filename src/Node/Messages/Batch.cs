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
/// Collects the messages that an actor sends to others while it handles one message, and sends them when it is done: one
/// <see cref="Batch{T}"/> for each target. A batch that comes in goes on as a batch, and no message waits for later ones.
/// </summary>
/// <remarks>Not thread-safe. It holds no more than the handling of one message produces.</remarks>
internal sealed class Outgoing<T>
    where T : notnull
{
    // A node has only a few stores, coordinators and lanes, so a linear search is faster than a dictionary.
    private readonly List<(IActorRef Target, List<T> Items)> _targets = new(4);

    /// <summary>Keeps a message until the next <see cref="Flush"/>.</summary>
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

    /// <summary>Sends the collected messages. Each target gets its own in the order in which they were added.</summary>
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
