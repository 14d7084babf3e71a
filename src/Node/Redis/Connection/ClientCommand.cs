using System.Globalization;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>CLIENT</c>: names a connection, and describes the connections of this node.</summary>
internal static class ClientCommand
{
    private const int LongestName = 512;

    private static readonly Subcommands _subcommands = new(
        "CLIENT",
        new("id", 2, "", "Returns this connection's ID.", (session, _) => RespValue.Integer(session.Client.Id)),
        new("getname", 2, "", "Returns this connection's name.", GetName),
        new("setname", 3, "<name>", "Names this connection.", SetName),
        new("setinfo", 4, "LIB-NAME|LIB-VER <value>", "Records the name or version of the client library.", SetInfo),
        new("info", 2, "", "Describes this connection.", Info),
        new(
            "kill", -3, "<ip:port> | ID|ADDR|LADDR|USER|TYPE|MAXAGE|SKIPME <value> ...", "Closes connections to this node.",
            (_, _) => RedisErrors.Syntax),
        new(
            "list", -2, "[TYPE NORMAL|PUBSUB] [ID <id> ...]", "Describes your user's connections to this node, or all for an admin.",
            (_, arguments) => ParseFilter(arguments, out var _)))
    {
        Unsupported =
        [
            "caching", "getredir", "no-evict", "no-touch", "pause", "reply", "tracking", "trackinginfo", "unblock", "unpause",
        ],
    };

    /// <summary>A valid <c>KILL</c> or <c>LIST</c> waits for other loops, so its entry in the table only rejects invalid ones.</summary>
    public static ValueTask<RespValue> RunAsync(RedisSession session, CommandArguments arguments)
    {
        if (arguments.Is(1, "kill"u8) && arguments.Count > 2) return ClientKill.RunAsync(session, arguments);
        if (arguments.Is(1, "list"u8) && !ParseFilter(arguments, out var filter).IsError) return ListAsync(session, filter);
        return new(_subcommands.Run(session, arguments));
    }

    /// <summary>Selects the connections of a type; null if there is no such type.</summary>
    public static Predicate<RedisSession>? FilterOfType(string type) => type.ToLowerInvariant() switch
    {
        "normal" => other => !other.IsSubscribed,
        "pubsub" => other => other.IsSubscribed,
        "master" or "replica" or "slave" => _ => false,
        _ => null,
    };

    /// <summary>Returns an error if a name would break the format of <c>CLIENT LIST</c>.</summary>
    public static RespValue? CheckName(ReadOnlySpan<byte> name, string subject = "Client names") =>
        name.ContainsAnyExceptInRange((byte)'!', (byte)'~')
            ? RespValue.Error($"ERR {subject} cannot contain spaces, newlines or special characters.")
        : name.Length > LongestName ? RespValue.Error($"ERR {subject} cannot be longer than {LongestName} characters.")
        : null;

    private static RespValue GetName(RedisSession session, CommandArguments arguments) =>
        session.Client.Name is { Length: > 0 } name ? RespValue.Bulk(name) : RespValue.Null;

    private static RespValue SetName(RedisSession session, CommandArguments arguments)
    {
        if (CheckName(arguments[2].Span) is { } invalid) return invalid;
        session.Client.Name = Encoding.ASCII.GetString(arguments[2].Span);
        return RespValue.Ok;
    }

    private static RespValue SetInfo(RedisSession session, CommandArguments arguments)
    {
        var isName = arguments.Is(2, "lib-name"u8);
        if (!isName && !arguments.Is(2, "lib-ver"u8)) return RespValue.Error($"ERR Unrecognized option '{arguments.Excerpt(2)}'");
        if (CheckName(arguments[3].Span, arguments.Excerpt(2)) is { } invalid) return invalid;
        var value = Encoding.ASCII.GetString(arguments[3].Span);
        if (isName) session.Client.LibraryName = value;
        else session.Client.LibraryVersion = value;
        return RespValue.Ok;
    }

    private static RespValue Info(RedisSession session, CommandArguments arguments) =>
        RespValue.Verbatim(Describe(session, Environment.TickCount64));

    /// <summary>Parses the options of <c>CLIENT LIST</c>. Returns OK or an error.</summary>
    private static RespValue ParseFilter(CommandArguments arguments, out Predicate<RedisSession> filter)
    {
        filter = _ => true;
        if (arguments.Count == 4 && arguments.Is(2, "type"u8))
        {
            var type = arguments.Excerpt(3);
            if (FilterOfType(type) is not { } ofType) return RespValue.Error($"ERR Unknown client type '{type}'");
            filter = ofType;
        }
        else if (arguments.Count > 3 && arguments.Is(2, "id"u8))
        {
            var ids = new HashSet<long>();
            for (var index = 3; index < arguments.Count; index++)
            {
                if (!arguments.TryGetInteger(index, out var id)) return RespValue.Error("ERR Invalid client ID");
                ids.Add(id);
            }

            filter = other => ids.Contains(other.Client.Id);
        }
        else if (arguments.Count != 2)
        {
            return RedisErrors.Syntax;
        }

        return RespValue.Ok;
    }

    /// <summary>Describes each connection on its own loop.</summary>
    private static async ValueTask<RespValue> ListAsync(RedisSession session, Predicate<RedisSession> filter)
    {
        var lines = new SortedDictionary<long, string>();
        foreach (var group in session.Services.Server.Groups)
        {
            await group.Loop.Resume();
            foreach (var other in group.Connections.Select(connection => connection.Session))
            {
                if (MaySee(session, other) && filter(other)) lines.Add(other.Client.Id, Describe(other, Environment.TickCount64));
            }
        }

        await session.Loop.Resume();
        return RespValue.Verbatim(string.Concat(lines.Values));
    }

    private static bool MaySee(RedisSession viewer, RedisSession other) =>
        viewer == other || viewer.Caller.Has(AccessRight.Admin, [])
        || (viewer.Caller.Shared == other.Caller.Shared && viewer.Services.Cluster.Ring is not null);

    /// <summary>Some client libraries require all the buffer fields. Those that have no counterpart here are 0.</summary>
    private static string Describe(RedisSession session, long now)
    {
        var (client, transaction) = (session.Client, session.Transaction);
        var (age, idle) = ((now - client.ConnectedAt) / 1000, (now - client.ActiveAt) / 1000);
        var (input, output) = session.Connection is RedisConnection connection ? (connection.InputBytes, connection.UnsentBytes) : default;
        return string.Create(
            CultureInfo.InvariantCulture,
            $"id={client.Id} addr={client.Remote} laddr={client.Local} name={client.Name} age={age} idle={Math.Min(age, idle)} "
            + $"flags={(session.IsSubscribed ? 'P' : transaction.IsOpen ? 'x' : 'N')} db={session.Database} "
            + $"sub={CountOf(SubscriptionKind.Channel)} psub={CountOf(SubscriptionKind.Pattern)} "
            + $"multi={(transaction.IsOpen ? transaction.Count : -1)} qbuf={input} qbuf-free=0 argv-mem=0 obl=0 oll=0 omem={output} "
            + $"tot-mem={input + output} cmd={client.LastCommand} user={LoginCommands.UserOf(session)} resp={session.Protocol} "
            + $"lib-name={client.LibraryName} lib-ver={client.LibraryVersion} tot-cmds={client.Connection.Usage.Total.Requests} "
            + $"io-thread={client.LoopIndex}\n");

        int CountOf(SubscriptionKind kind) => session.Subscriber?.NamesOf(kind).Count ?? 0;
    }
}
