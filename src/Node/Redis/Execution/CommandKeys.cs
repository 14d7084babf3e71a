namespace AkkaKv.Node;

/// <summary>A stored key, and how a command is expected to use it.</summary>
internal readonly record struct KeyUse(ReadOnlyMemory<byte> Key, KeyAccess Access);

/// <summary>Finds the keys that a command names, before it runs.</summary>
internal static class CommandKeys
{
    /// <summary>The name of a command's key in the selected database; null unless it certainly uses exactly that one.</summary>
    public static ReadOnlyMemory<byte>? OnlyKeyOf(RedisCommand command, CommandArguments arguments)
    {
        var (first, last, step) = PositionsOf(command, arguments);
        var isSingle = command is not (ScriptCommand or { Name: "move" }) && first <= last && last < first + step;
        return isSingle && first < arguments.Count ? arguments[first] : default(ReadOnlyMemory<byte>?);
    }

    /// <summary>The command's keys in the selected database.</summary>
    public static IEnumerable<KeyUse> Of(RedisSession session, RedisCommand command, CommandArguments arguments)
    {
        var (first, last, step) = PositionsOf(command, arguments);
        var access = command switch
        {
            KeyCommand single => KeyAccessRules.Of(single, arguments),
            { Name: "mset" or "msetex" } => KeyAccess.Overwrite,
            _ => command.MayWrite ? KeyAccess.Update : KeyAccess.Read,
        };
        for (var i = first; i <= last && i < arguments.Count; i += step) yield return new(session.StoredKey(arguments[i].Span), access);
    }

    private static KeyPositions PositionsOf(RedisCommand command, CommandArguments arguments) => command switch
    {
        ScriptCommand => new(3, 2 + ScriptCommand.DeclaredKeys(arguments)),
        { Name: "msetex" } when arguments.TryGetInteger(1, out var count) && count > 0 && count < arguments.Count / 2 =>
            new(2, 2 * (int)count, 2),
        SessionCommand or { Keys.First: 0 } => new(1, 0),
        { Keys.Last: < 0 } => command.Keys with { Last = arguments.Count + command.Keys.Last },
        _ => command.Keys,
    };
}
