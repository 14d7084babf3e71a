namespace AkkaKv.Node;

/// <summary>
/// The commands that are pure functions of one key. Each checks its arguments in the same order as Redis, because the order decides
/// which error a client sees.
/// </summary>
internal static class KeyCommands
{
    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        .. StringCommands.All,
        .. CounterCommands.All,
        .. BitCommands.All,
        .. ExpiryCommands.All,
        .. InspectionCommands.All,
        .. HashCommands.All,
        .. HashFieldListCommands.All,
        .. HashSelectionCommands.All,
    ];
}
