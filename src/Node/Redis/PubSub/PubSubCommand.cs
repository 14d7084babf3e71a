using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>PUBSUB</c>, which reports the subscriptions of the whole cluster.</summary>
internal static class PubSubCommand
{
    private static readonly ReadOnlyMemory<byte> _everything = "*"u8.ToArray();

    private static readonly RespValue _tooManyNames =
        RespValue.Error("ERR There are too many channels or patterns for one PUBSUB command. Use a narrower pattern, or fewer names.");

    private static readonly string[] _help =
    [
        "PUBSUB <subcommand> [<argument> ...] reports the subscriptions on all nodes. Subcommands:",
        "CHANNELS [<pattern>]",
        "    List the channels that have subscribers.",
        "NUMSUB [<channel> ...]",
        "    Count the subscribers of each channel, not including patterns.",
        "NUMPAT",
        "    Count the distinct patterns that have subscribers.",
        "SHARDCHANNELS [<pattern>]",
        "    List the shard channels that have subscribers.",
        "SHARDNUMSUB [<channel> ...]",
        "    Count the subscribers of each shard channel.",
        "HELP",
        "    Show this text.",
    ];

    public static RedisCommand Definition { get; } = new SessionCommand("pubsub", -2, CommandTraits.None, RunAsync);

    private static ValueTask<RespValue> RunAsync(RedisSession session, CommandArguments args) => args.Excerpt(1).ToLowerInvariant() switch
    {
        "channels" or "shardchannels" when args.Count > 3 =>
            new(RespValue.Error($"ERR unknown subcommand or wrong number of arguments for '{args.Excerpt(1)}'. Try PUBSUB HELP.")),
        ("numpat" or "help") and var name when args.Count > 2 => new(RedisErrors.WrongArity($"pubsub|{name}")),
        "channels" => ListAsync(session, SubscriptionKind.Channel, args.Count == 3 ? args[2] : _everything),
        "shardchannels" => ListAsync(session, SubscriptionKind.ShardChannel, args.Count == 3 ? args[2] : _everything),
        "numpat" => ListAsync(session, SubscriptionKind.Pattern, _everything),
        "numsub" => CountAsync(session, SubscriptionKind.Channel, args),
        "shardnumsub" => CountAsync(session, SubscriptionKind.ShardChannel, args),
        "help" => new(RespValue.Array([.. _help.Select(RespValue.Status)])),
        _ => new(RespValue.Error($"ERR unknown subcommand '{args.Excerpt(1)}'. Try PUBSUB HELP.")),
    };

    /// <summary>Lists the channels that the user may read, or counts the patterns.</summary>
    private static async ValueTask<RespValue> ListAsync(RedisSession session, SubscriptionKind kind, ReadOnlyMemory<byte> pattern)
    {
        if (pattern.Length > SubscriptionTable.MaximumNameBytes) return SubscribeCommands.NameTooLong;
        var pubSub = session.Services.PubSub;
        var names = new HashSet<ReadOnlyMemory<byte>>(KeyComparer.Instance);
        foreach (var reply in await pubSub.QueryAsync(new ChannelListQuery(kind, pattern)).ConfigureAwait(false))
        {
            if (reply is not ChannelNames response) return Failed(reply);
            if (response.IsTooLarge) return _tooManyNames;
            names.UnionWith(response.Names);
        }

        return kind == SubscriptionKind.Pattern
            ? RespValue.Integer(names.Count)
            : RespValue.Array([.. names.Where(name => session.Connection.MayRead(pubSub.Rights.KeyOf(name.Span))).Select(RespValue.Bulk)]);
    }

    private static async ValueTask<RespValue> CountAsync(RedisSession session, SubscriptionKind kind, CommandArguments args)
    {
        var pubSub = session.Services.PubSub;
        ImmutableArray<ReadOnlyMemory<byte>> names = [.. Enumerable.Range(2, args.Count - 2).Select(i => args[i])];
        if (names.Sum(name => (long)name.Length + Broker.NameOverheadBytes) > Broker.NamesLimitBytes) return _tooManyNames;
        foreach (var name in names)
        {
            if (pubSub.Rights.CheckRead(session, kind, name.Span) is { } denial) return RedisFailures.ToError(denial, isWrite: false);
        }

        var totals = new long[names.Length];
        foreach (var reply in await pubSub.QueryAsync(new ChannelCountQuery(kind, names)).ConfigureAwait(false))
        {
            if (reply is not ChannelCounts { Counts: var counts } || counts.Length != totals.Length) return Failed(reply);
            for (var i = 0; i < totals.Length; i++) totals[i] += counts[i];
        }

        return RespValue.Array([.. names.SelectMany((name, i) => new[] { RespValue.Bulk(name), RespValue.Integer(totals[i]) })]);
    }

    private static RespValue Failed(ReplicaReply reply) => RespValue.Error(
        $"TRYAGAIN A node did not report its subscriptions: {(reply as ReplicaRefusal)?.Detail ?? "its response is invalid"}.");
}
