using System.Collections.Frozen;
using System.Text;

namespace AkkaKv.Node;

/// <summary>The supported commands.</summary>
internal static class CommandTable
{
    private const int LongestName = 32;

    /// <summary>Each group of commands adds one line.</summary>
    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        .. ConnectionCommands.All,
        .. KeyCommands.All,
        .. CollectionCommands.All,
        .. KeyspaceCommands.All,
        .. MultiKeyCommands.All,
        .. PublishCommands.All,
        PubSubCommand.Definition,
        .. SubscribeCommands.All,
        .. TransactionCommands.All,
        .. ScriptCommands.All,
    ];

    private static readonly FrozenDictionary<string, RedisCommand>.AlternateLookup<ReadOnlySpan<char>> _byName =
        All.ToFrozenDictionary(command => command.Name, StringComparer.OrdinalIgnoreCase).GetAlternateLookup<ReadOnlySpan<char>>();

    /// <summary>Finds a command by its name in any case; null if it is not supported.</summary>
    public static RedisCommand? Find(ReadOnlySpan<byte> name)
    {
        if (name.Length > LongestName) return null;
        Span<char> text = stackalloc char[LongestName];
        return _byName.TryGetValue(text[..Encoding.ASCII.GetChars(name, text)], out var command) ? command : null;
    }
}
