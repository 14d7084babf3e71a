using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>SUBSCRIBE</c> and <c>UNSUBSCRIBE</c>, and their forms for patterns and shard channels.</summary>
internal static class SubscribeCommands
{
    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        Subscribe("subscribe", SubscriptionKind.Channel),
        Subscribe("psubscribe", SubscriptionKind.Pattern),
        Subscribe("ssubscribe", SubscriptionKind.ShardChannel),
        Unsubscribe("unsubscribe", SubscriptionKind.Channel),
        Unsubscribe("punsubscribe", SubscriptionKind.Pattern),
        Unsubscribe("sunsubscribe", SubscriptionKind.ShardChannel),
    ];

    public static RespValue NameTooLong { get; } =
        RespValue.Error($"ERR A channel or pattern may have at most {SubscriptionTable.MaximumNameBytes} bytes. Use a shorter name.");

    private static SessionCommand Subscribe(string name, SubscriptionKind kind) =>
        new(name, -2, CommandTraits.WhileSubscribed, (session, args) => SubscribeAsync(session, RespValue.Bulk(name), kind, Names(args)));

    private static SessionCommand Unsubscribe(string name, SubscriptionKind kind) =>
        new(name, -1, CommandTraits.WhileSubscribed, (session, args) => new(Unsubscribe(session, RespValue.Bulk(name), kind, Names(args))));

    private static List<ReadOnlyMemory<byte>> Names(CommandArguments args) => [.. Enumerable.Range(1, args.Count - 1).Select(i => args[i])];

    /// <summary>Subscribes to all names or to none.</summary>
    private static async ValueTask<RespValue> SubscribeAsync(
        RedisSession session, RespValue command, SubscriptionKind kind, List<ReadOnlyMemory<byte>> names)
    {
        var pubSub = session.Services.PubSub;
        foreach (var name in names)
        {
            if (name.Length > SubscriptionTable.MaximumNameBytes) return NameTooLong;
            if (pubSub.Rights.CheckRead(session, kind, name.Span) is { } denial) return RedisFailures.ToError(denial, isWrite: false);
        }

        await pubSub.WaitForPeersAsync().ConfigureAwait(false);
        if (session.IsClosed) return RespValue.Null;
        var subscriber = pubSub.SubscriberOf(session);
        var confirmations = new List<RespValue>(names.Count);
        var reason = pubSub.Table.AddAll(
            subscriber, kind, names, name => confirmations.Add(Confirm(subscriber, command, kind, RespValue.Bulk(name))));
        return reason is null ? RespValue.Sequence([.. confirmations]) : RespValue.Error($"ERR {reason}");
    }

    private static RespValue Unsubscribe(RedisSession session, RespValue command, SubscriptionKind kind, List<ReadOnlyMemory<byte>> names)
    {
        if (session.IsClosed) return RespValue.Null;
        var pubSub = session.Services.PubSub;
        var subscriber = pubSub.SubscriberOf(session);
        if (names.Count == 0) names.AddRange(subscriber.NamesOf(kind));
        if (names.Count == 0) return Confirm(subscriber, command, kind, RespValue.Null);
        return RespValue.Sequence([.. names.Select(name =>
        {
            pubSub.Table.Remove(subscriber, kind, name);
            return Confirm(subscriber, command, kind, RespValue.Bulk(name));
        })]);
    }

    /// <summary>Updates the connection's mode, and returns the confirmation. Shard channels are counted apart from the others.</summary>
    private static RespValue Confirm(Subscriber subscriber, RespValue command, SubscriptionKind kind, RespValue name)
    {
        subscriber.Session.IsSubscribed = !subscriber.IsEmpty;
        return RespValue.Push(command, name, RespValue.Integer(kind == SubscriptionKind.ShardChannel
            ? subscriber.NamesOf(kind).Count
            : subscriber.NamesOf(SubscriptionKind.Channel).Count + subscriber.NamesOf(SubscriptionKind.Pattern).Count));
    }
}
