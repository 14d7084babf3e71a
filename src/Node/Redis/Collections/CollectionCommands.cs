namespace AkkaKv.Node;

/// <summary>The commands on lists, sets, sorted sets and streams.</summary>
internal static class CollectionCommands
{
    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        .. ListCommands.All,
        .. PopCommands.All,
        .. SetCommands.All,
        .. SetAlgebraCommands.All,
        .. SortedSetCommands.All,
        .. SortedSetRangeCommands.All,
        .. SortCommand.All,
        .. StreamCommands.All,
        .. StreamReadCommands.All,
        .. PendingCommands.All,
        GroupCommands.Definition,
        StreamInfoCommand.Definition,
    ];
}
