using System.Net;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>SLOWLOG</c>: this node's slow requests, from all listeners. A user who is not an administrator sees only its own.</summary>
internal static class SlowLogCommand
{
    private const int DefaultCount = 10;

    public static async ValueTask<RespValue> RunAsync(RedisSession session, CommandArguments arguments)
    {
        var node = session.Services.Node;
        var all = await node.Traffic.Monitor.SlowLog.ReadAsync().ConfigureAwait(false);
        await session.Loop.Resume();
        var isAdmin = node.Context.Access.IsOff || session.Caller.Has(AccessRight.Admin, []);
        var user = session.Caller.Kind == CallerKind.User ? session.Caller.Name : null;
        var visible = Array.FindAll(all, entry => isAdmin || entry.User == user);
        var subcommands = new Subcommands(
            "SLOWLOG",
            new("get", -2, "[<count>]", "Returns the latest entries, or all for -1.", (_, _) => Get(session, arguments, visible)),
            new("len", 2, "", "Returns the number of entries.", (_, _) => RespValue.Integer(visible.Length)),
            new("reset", 2, "", "Clears the log.", (_, _) => AdminCommands.Authorize(session, "slowlog|reset") ?? Reset(node)));
        return subcommands.Run(session, arguments);
    }

    private static RespValue Reset(NodeParts node)
    {
        node.Traffic.Monitor.SlowLog.Clear();
        return RespValue.Ok;
    }

    private static RespValue Get(RedisSession session, CommandArguments arguments, SlowRequestInfo[] entries)
    {
        long count = DefaultCount;
        if (arguments.Count > 3) return RedisErrors.WrongArity("slowlog|get");
        if (arguments.Count == 3 && (!arguments.TryGetInteger(2, out count) || count < -1))
            return RespValue.Error("ERR count should be greater than or equal to -1");
        var latest = count < 0 ? entries : entries.Take(int.CreateSaturating(count));
        return RespValue.Array([.. latest.Select(entry => Describe(session, entry))]);
    }

    /// <summary>Client libraries expect exactly six fields, so the user and the causes take the place of further arguments.</summary>
    private static RespValue Describe(RedisSession session, SlowRequestInfo entry)
    {
        List<RespValue> words = [RespValue.Bulk(entry.Operation)];
        var key = ApiJson.BytesOf(entry.Key, entry.Key64).AsMemory();
        if (!key.IsEmpty && session.Connection.MayRead(key.Span))
            words.Add(RespValue.Bulk(key.Span.StartsWith(session.Prefix.Span) ? key[session.Prefix.Length..] : key));
        words.Add(RespValue.Bulk($"({entry.Protocol}, user {entry.User ?? "default"}: {string.Join(", ", entry.Causes)})"));
        return RespValue.Array(
            RespValue.Integer(entry.Id),
            RespValue.Integer(entry.At.ToUnixTimeSeconds()),
            RespValue.Integer((long)(entry.Milliseconds * 1000)),
            RespValue.Array([.. words]),
            RespValue.Bulk(EndPointOf(entry)),
            RespValue.Bulk(entry.ClientName ?? ""));
    }

    /// <summary>Client libraries parse the address as host:port, but the log has no port for the other protocols.</summary>
    private static string EndPointOf(SlowRequestInfo entry)
    {
        if (entry.Protocol == "redis") return entry.Address;
        return IPAddress.TryParse(entry.Address, out var ip) ? ClientRegistry.TextOf(ip, port: 0) : $"{entry.Address}:0";
    }
}
