using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>PUBLISH</c> and <c>SPUBLISH</c>.</summary>
internal static class PublishCommands
{
    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        new SessionCommand("publish", 3, CommandTraits.Pipelined, PublishAsync),
        new SessionCommand("spublish", 3, CommandTraits.Pipelined, PublishAsync),
    ];

    /// <summary>The error that the command would return; null if it can be published.</summary>
    public static RespValue? Validate(RedisSession session, CommandArguments args)
    {
        if (args[1].Length > SubscriptionTable.MaximumNameBytes) return SubscribeCommands.NameTooLong;
        if (session.Services.Cluster.ValueBytesLimit is var limit && args[2].Length > limit)
        {
            var text = $"ERR The message is {args[2].Length} bytes, but the limit is {RequestLimits.DescribeValueLimit(limit)}.";
            return RespValue.Error(text).WithLimit(RedisLimit.ValueBytes);
        }

        return session.Services.PubSub.Rights.CheckPublish(session, args[1].Span) is { } denial
            ? RedisFailures.ToError(denial, isWrite: false)
            : null;
    }

    private static async ValueTask<RespValue> PublishAsync(RedisSession session, CommandArguments args)
    {
        if (Validate(session, args) is { } error) return error;
        var message = new ChannelMessage(args[1], args[2]) { IsSharded = args.Is(0, "spublish"u8) };
        return RespValue.Integer(await session.Services.PubSub.Publisher.PublishAsync(message).ConfigureAwait(false));
    }
}
