using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>What a subscription names. The numeric values are part of the wire format.</summary>
internal enum SubscriptionKind
{
    Channel = 0,

    /// <summary>A channel in a separate namespace, which patterns do not match.</summary>
    ShardChannel = 1,

    /// <summary>All channels that match a glob pattern.</summary>
    Pattern = 2,
}

/// <summary>A request for a node's publish/subscribe broker.</summary>
internal abstract record ChannelRequest : RedisRequest;

/// <summary>A message for the subscribers of a channel.</summary>
internal sealed record ChannelMessage(ReadOnlyMemory<byte> Channel, ReadOnlyMemory<byte> Payload)
{
    /// <summary>True for a <see cref="SubscriptionKind.ShardChannel"/>.</summary>
    public bool IsSharded { get; init; }
}

/// <summary>Delivers messages to a node's subscribers, in order. The response has the number of receivers of each message.</summary>
/// <param name="Stream">A random number that identifies the sender's queue.</param>
/// <param name="Sequence">Increases within a stream. The receiver rejects a batch that a later one has overtaken.</param>
/// <param name="Messages">The messages.</param>
internal sealed record ChannelPublish(ulong Stream, ulong Sequence, ImmutableArray<ChannelMessage> Messages) : ChannelRequest;

/// <summary>Requests a node's number of subscribers for each name. The response is <see cref="ChannelCounts"/>.</summary>
internal sealed record ChannelCountQuery(SubscriptionKind Kind, ImmutableArray<ReadOnlyMemory<byte>> Names) : ChannelRequest;

/// <summary>Requests the names that match a glob pattern and have subscribers. The response is <see cref="ChannelNames"/>.</summary>
internal sealed record ChannelListQuery(SubscriptionKind Kind, ReadOnlyMemory<byte> Pattern) : ChannelRequest;

/// <summary>One count for each message or name of the request.</summary>
internal sealed record ChannelCounts(ImmutableArray<int> Counts) : ReplicaReply;

/// <summary>Distinct names, in no particular order.</summary>
/// <param name="Names">The names; empty if <paramref name="IsTooLarge"/>.</param>
/// <param name="IsTooLarge">True if the list exceeds the node's limits.</param>
internal sealed record ChannelNames(ImmutableArray<ReadOnlyMemory<byte>> Names, bool IsTooLarge) : ReplicaReply;
