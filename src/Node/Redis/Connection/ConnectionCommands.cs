using System.Globalization;
using static AkkaKv.Node.CommandTraits;

namespace AkkaKv.Node;

/// <summary>The commands about the connection and the server. A node presents itself as a standalone Redis.</summary>
internal static class ConnectionCommands
{
    private static readonly RespValue Pong = RespValue.Status("PONG");
    private static readonly RespValue NoCluster = RespValue.Error("ERR This instance has cluster support disabled");

    private static readonly RespValue NoSentinel = RespValue.Error(
        "ERR The command 'sentinel' is not supported. AkkaKv needs no failover: connect to any node as to a standalone server.");

    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        new SessionCommand("auth", -2, BeforeLogin, LoginCommands.AuthAsync),
        new SessionCommand("hello", -1, BeforeLogin, LoginCommands.HelloAsync),
        Immediate("acl", -2, None, LoginCommands.Acl),
        Immediate("ping", -1, WhileSubscribed, Ping),
        Immediate("echo", 2, WhileLoading, (_, arguments) => RespValue.Bulk(arguments[1])),
        Immediate("quit", -1, BeforeLogin | WhileSubscribed | ControlsTransaction, Quit),
        Immediate("reset", 1, BeforeLogin | WhileSubscribed | ControlsTransaction, Reset),
        Immediate("select", 2, WhileLoading, Select),
        new SessionCommand("client", -2, WhileLoading, ClientCommand.RunAsync),
        new SessionCommand("info", -1, WhileLoading, InfoCommand.RunAsync),
        new SessionCommand("slowlog", -2, WhileLoading, SlowLogCommand.RunAsync),
        Immediate("config", -2, WhileLoading, ConfigCommand.Run),
        Immediate("command", -1, WhileLoading, CommandCommand.Run),
        Immediate("time", 1, WhileLoading, Time),
        Immediate("role", 1, WhileLoading, (_, _) => RespValue.Array(RespValue.Bulk("master"), RespValue.Integer(0), RespValue.Array())),
        Immediate("wait", 3, None, Wait),
        Immediate("waitaof", 4, None, Wait),
        // Every node serves reads and writes, so there is nothing to switch.
        Immediate("readonly", 1, WhileLoading, (_, _) => RespValue.Ok),
        Immediate("readwrite", 1, WhileLoading, (_, _) => RespValue.Ok),
        Immediate("cluster", -2, WhileLoading, (_, _) => NoCluster),
        Immediate("asking", 1, WhileLoading, (_, _) => NoCluster),
        Immediate("sentinel", -2, WhileLoading, (_, _) => NoSentinel),
    ];

    private static SessionCommand Immediate(
        string name, int arity, CommandTraits traits, Func<RedisSession, CommandArguments, RespValue> run) =>
        new(name, arity, traits, (session, arguments) => new ValueTask<RespValue>(run(session, arguments)));

    private static RespValue Ping(RedisSession session, CommandArguments arguments) =>
        arguments.Count > 2 ? RedisErrors.WrongArity("ping")
        : session is { IsSubscribed: true, Protocol: 2 }
            ? RespValue.Array(RespValue.Bulk("pong"), RespValue.Bulk(arguments.Count == 2 ? arguments[1] : default))
        : arguments.Count == 2 ? RespValue.Bulk(arguments[1])
        : Pong;

    private static RespValue Quit(RedisSession session, CommandArguments arguments)
    {
        session.Connection.Close();
        return RespValue.Ok;
    }

    private static RespValue Reset(RedisSession session, CommandArguments arguments)
    {
        session.Reset();
        return RespValue.Status("RESET");
    }

    private static RespValue Select(RedisSession session, CommandArguments arguments)
    {
        if (!arguments.TryGetInteger(1, out var database)) return RedisErrors.NotAnInteger;
        if (database is < int.MinValue or > int.MaxValue)
            return RespValue.Error("ERR value is out of range, value must between -2147483648 and 2147483647");
        if (database < 0 || database >= session.Services.Prefixes.Count) return RespValue.Error("ERR DB index is out of range");
        session.Database = (int)database;
        return RespValue.Ok;
    }

    private static RespValue Time(RedisSession session, CommandArguments arguments)
    {
        var now = session.Services.Cluster.Time.GetUtcNow() - DateTimeOffset.UnixEpoch;
        var (seconds, microseconds) = Math.DivRem(now.Ticks / TimeSpan.TicksPerMicrosecond, TimeSpan.MicrosecondsPerSecond);
        return RespValue.Array(
            RespValue.Bulk(seconds.ToString(CultureInfo.InvariantCulture)),
            RespValue.Bulk(microseconds.ToString(CultureInfo.InvariantCulture)));
    }

    /// <summary>
    /// <c>WAIT</c> and <c>WAITAOF</c>. Every acknowledged write is already durable on a quorum, so the reply is immediate. It counts one
    /// of those copies as the primary's, and omits the other replicas, whose acknowledgments are not tracked.
    /// </summary>
    private static RespValue Wait(RedisSession session, CommandArguments arguments)
    {
        var last = arguments.Count - 1;
        for (var index = 1; index < last; index++)
        {
            if (!arguments.TryGetInteger(index, out _)) return RedisErrors.NotAnInteger;
        }

        if (!arguments.TryGetInteger(last, out var timeout)) return RespValue.Error("ERR timeout is not an integer or out of range");
        if (timeout < 0) return RespValue.Error("ERR timeout is negative");
        var ring = session.Services.Cluster.Ring!;
        var owners = ring.DataCenters.Min(dataCenter => ring.OwnersIn(0, dataCenter).Length);
        var copies = ring.Conflicts.IsStrong(session.Prefix.Span) ? (owners / 2) + 1 : ring.Quorums.Of(ring.Quorums.Write, owners);
        var replicas = RespValue.Integer(Math.Max(0, copies - 1));
        return arguments.Count == 3 ? replicas : RespValue.Array(RespValue.Integer(1), replicas);
    }
}
