using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Checks access to a channel as if it were a key under the channel prefix. Subscribing needs the read right, and publishing the write
/// right. Like a listing, a pattern must lie within one granted prefix.
/// </summary>
internal sealed class ChannelRights(ReadOnlyMemory<byte> prefix)
{
    /// <summary>
    /// StackExchange.Redis subscribes to this channel whenever it connects. Every user may therefore subscribe to it, but only those with
    /// the right receive its messages.
    /// </summary>
    public static bool IsOpenToAll(ReadOnlySpan<byte> channel) => channel.SequenceEqual("__Booksleeve_MasterChanged"u8);

    public byte[] KeyOf(ReadOnlySpan<byte> channel) => [.. prefix.Span, .. channel];

    public RequestFailure? CheckPublish(RedisSession session, ReadOnlySpan<byte> channel) =>
        session.Connection.CheckKey(KeyOf(channel), AccessRight.Write);

    public RequestFailure? CheckRead(RedisSession session, SubscriptionKind kind, ReadOnlySpan<byte> name) =>
        kind == SubscriptionKind.Channel && IsOpenToAll(name)
            ? null
            : session.Connection.CheckKey(KeyOf(kind == SubscriptionKind.Pattern ? Glob.LiteralPrefix(name) : name), AccessRight.Read);
}
