using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Finds the keys that a command names, before it runs.</summary>
internal static class CommandKeys
{
    /// <summary>False if the command certainly uses at most one key.</summary>
    public static bool MayBeSeveral(MultiKeyCommand command, CommandArguments arguments) =>
        command.Name == "move" || (PositionsOf(command, arguments) is var (first, last, step) && first + step <= last);

    /// <summary>The stored forms of the keys in the selected database.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> Of(RedisSession session, RedisCommand command, CommandArguments arguments)
    {
        var (first, last, step) = PositionsOf(command, arguments);
        for (var i = first; i <= last; i += step) yield return session.StoredKey(arguments[i].Span);
    }

    /// <summary>The distinct keys, up to one more than a transaction can have.</summary>
    public static List<ReadOnlyMemory<byte>> Distinct(IEnumerable<ReadOnlyMemory<byte>> keys) =>
        [.. keys.Distinct(KeyComparer.Instance).Take(Transaction.MaximumKeys + 1)];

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
