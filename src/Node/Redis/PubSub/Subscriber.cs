using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The subscriptions of one connection. Only the <see cref="SubscriptionTable"/> changes them.</summary>
internal sealed class Subscriber(RedisSession session)
{
    private readonly HashSet<ReadOnlyMemory<byte>>[] _names =
        [new(KeyComparer.Instance), new(KeyComparer.Instance), new(KeyComparer.Instance)];

    public RedisSession Session => session;

    public SubscriptionCost Cost { get; set; }

    public bool IsEmpty => Cost == default;

    public HashSet<ReadOnlyMemory<byte>> NamesOf(SubscriptionKind kind) => _names[(int)kind];
}
