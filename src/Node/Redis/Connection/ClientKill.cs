namespace AkkaKv.Node;

/// <summary><c>CLIENT KILL</c>: closes Redis connections of this node.</summary>
internal static class ClientKill
{
    public static async ValueTask<RespValue> RunAsync(RedisSession session, CommandArguments arguments)
    {
        if (AdminCommands.Authorize(session, "client|kill") is { } denial) return denial;
        // The original form names one address, and may close its own connection.
        if (arguments.Count == 3)
        {
            var closed = await CloseAsync(session, [FilterOf("addr", arguments, 2)!]).ConfigureAwait(false);
            return closed > 0 ? RespValue.Ok : RespValue.Error("ERR No such client");
        }

        if (arguments.Count % 2 != 0) return RedisErrors.Syntax;
        var filters = new List<Predicate<RedisSession>>();
        var skipsSelf = true;
        for (var index = 2; index < arguments.Count; index += 2)
        {
            var name = arguments.Excerpt(index).ToLowerInvariant();
            if (name == "skipme" && arguments.Is(index + 1, "yes"u8)) skipsSelf = true;
            else if (name == "skipme" && arguments.Is(index + 1, "no"u8)) skipsSelf = false;
            else if (FilterOf(name, arguments, index + 1) is { } filter) filters.Add(filter);
            else return ErrorOf(name, arguments, index + 1);
        }

        if (skipsSelf) filters.Add(other => other != session);
        return RespValue.Integer(await CloseAsync(session, filters).ConfigureAwait(false));
    }

    /// <summary>Returns null for an unknown filter or an invalid value.</summary>
    private static Predicate<RedisSession>? FilterOf(string name, CommandArguments arguments, int valueAt)
    {
        var value = arguments.Excerpt(valueAt);
        var isPositive = arguments.TryGetInteger(valueAt, out var number) && number > 0;
        return name switch
        {
            "id" when isPositive => other => other.Client.Id == number,
            "maxage" when isPositive => other => (Environment.TickCount64 - other.Client.ConnectedAt) / 1000 >= number,
            "addr" => other => other.Client.Remote.ToString() == value || other.Client.Connection.Address == value,
            "laddr" => other => other.Client.Local.ToString() == value,
            "user" => other => LoginCommands.UserOf(other) == value,
            "type" => ClientCommand.FilterOfType(value),
            _ => null,
        };
    }

    private static RespValue ErrorOf(string name, CommandArguments arguments, int valueAt) => name switch
    {
        "id" => RespValue.Error("ERR client-id should be greater than 0"),
        "maxage" when arguments.TryGetInteger(valueAt, out _) => RespValue.Error("ERR maxage should be greater than 0"),
        "maxage" => RespValue.Error("ERR maxage is not an integer or out of range"),
        "type" => RespValue.Error($"ERR Unknown client type '{arguments.Excerpt(valueAt)}'"),
        _ => RedisErrors.Syntax,
    };

    private static async ValueTask<int> CloseAsync(RedisSession session, List<Predicate<RedisSession>> filters)
    {
        var closed = 0;
        foreach (var group in session.Services.Server.Groups)
        {
            await group.Loop.Resume();
            foreach (var connection in group.Connections.Where(open => filters.TrueForAll(filter => filter(open.Session))).ToList())
            {
                if (connection.Session == session) connection.Close();
                else connection.Abort(null);
                closed++;
            }
        }

        await session.Loop.Resume();
        return closed;
    }
}
