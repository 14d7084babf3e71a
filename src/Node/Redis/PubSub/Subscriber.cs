using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A connection's subscriptions. Only the <see cref="SubscriptionTable"/> changes them, on the connection's loop.</summary>
internal sealed class Subscriber(RedisSession session)
{
    private readonly HashSet<ReadOnlyMemory<byte>>[] _names =
        [new(KeyComparer.Instance), new(KeyComparer.Instance), new(KeyComparer.Instance)];

    public RedisSession Session => session;

    public SubscriptionCost Cost { get; set; }

    public bool IsEmpty => Cost == default;

    public HashSet<ReadOnlyMemory<byte>> NamesOf(SubscriptionKind kind) => _names[(int)kind];

    /// <summary>True if the connection is subscribed to a pattern or, if that is null, to the message's channel.</summary>
    public bool IsSubscribed(ChannelMessage message, ReadOnlyMemory<byte>? pattern) => pattern is { } name
        ? NamesOf(SubscriptionKind.Pattern).Contains(name)
        : NamesOf(message.IsSharded ? SubscriptionKind.ShardChannel : SubscriptionKind.Channel).Contains(message.Channel);
}
