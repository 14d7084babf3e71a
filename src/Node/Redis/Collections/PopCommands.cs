using static AkkaKv.Node.CollectionCommand;

namespace AkkaKv.Node;

/// <summary>The commands that pop from one of several lists or sorted sets, or move an element, and their blocking forms.</summary>
/// <remarks>The functions make one attempt, which is all that a blocking command does in a transaction or script.</remarks>
internal static class PopCommands
{
    private const CommandTraits Writes = CommandTraits.Write;

    private static readonly KeyPositions _two = new(1, 2);
    private static readonly KeyPositions _beforeTimeout = new(1, -2);

    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        OnKeys("lmove", 5, Writes, _two, (keys, arguments) => Move(keys, arguments, IsLeft(arguments, 3), IsLeft(arguments, 4))),
        OnKeys("rpoplpush", 3, Writes, _two, (keys, arguments) => Move(keys, arguments, fromLeft: false, toLeft: true)),
        OnKeys("lmpop", -4, Writes, KeyPositions.Counted(1), (keys, arguments) => PopList(keys, arguments, 1)),
        OnKeys("zmpop", -4, Writes, KeyPositions.Counted(1), (keys, arguments) => PopSortedSet(keys, arguments, 1)),
        Blocking("blmove", 6, _two, ^1, (keys, arguments) => Move(keys, arguments, IsLeft(arguments, 3), IsLeft(arguments, 4))),
        Blocking("brpoplpush", 4, _two, ^1, (keys, arguments) => Move(keys, arguments, fromLeft: false, toLeft: true)),
        Blocking("blmpop", -5, KeyPositions.Counted(2), 1, (keys, arguments) => PopList(keys, arguments, 2)),
        Blocking("bzmpop", -5, KeyPositions.Counted(2), 1, (keys, arguments) => PopSortedSet(keys, arguments, 2)),
        PopOne("blpop", key => ListCommands.Pop(key, 1, isLeft: true)),
        PopOne("brpop", key => ListCommands.Pop(key, 1, isLeft: false)),
        PopOne("bzpopmin", key => SortedSetCommands.Pop(key, 1, isLowest: true)),
        PopOne("bzpopmax", key => SortedSetCommands.Pop(key, 1, isLowest: false)),
    ];

    private static MultiKeyCommand Blocking(
        string name, int arity, KeyPositions positions, Index timeoutAt, Func<KeySet, CommandArguments, RespValue> attempt)
    {
        var command = OnKeys(name, arity, Writes, positions, (keys, arguments) =>
        {
            _ = TimeoutOf(arguments);
            return attempt(keys, arguments);
        });
        var moves = positions == _two;
        var rule = new BlockingRule(TimeoutOf)
        {
            Consumes = true,
            Moves = moves,
            SplitByKey = moves ? null : positions == _beforeTimeout ? SplitListed : SplitCounted,
        };
        return command with { Blocking = rule };

        long? TimeoutOf(CommandArguments arguments) => arguments.Timeout(timeoutAt.GetOffset(arguments.Count));
    }

    /// <summary>Splits <c>name key... timeout</c>.</summary>
    private static IEnumerable<ReadOnlyMemory<byte>[]> SplitListed(CommandArguments arguments) =>
        arguments.From(1).SkipLast(1).Select(key => new[] { arguments[0], key, arguments[arguments.Count - 1] });

    /// <summary>Splits <c>name timeout count key... options</c>.</summary>
    private static IEnumerable<ReadOnlyMemory<byte>[]> SplitCounted(CommandArguments arguments)
    {
        var count = (int)arguments.Integer(2);
        foreach (var key in arguments.From(3).Take(count))
            yield return [arguments[0], arguments[1], "1"u8.ToArray(), key, .. arguments.From(3 + count)];
    }

    private static MultiKeyCommand PopOne(string name, Func<KeyState, RespValue[]> pop) =>
        Blocking(name, -3, _beforeTimeout, ^1, (keys, arguments) => PopFirst(keys, arguments.From(1).SkipLast(1), pop));

    private static bool IsLeft(CommandArguments arguments, int index) => arguments.Choose(index, "left"u8, "right"u8);

    /// <summary>Returns the name of the first key that exists, followed by what was popped from it.</summary>
    private static RespValue PopFirst(KeySet keys, IEnumerable<ReadOnlyMemory<byte>> names, Func<KeyState, RespValue[]> pop)
    {
        foreach (var name in names)
        {
            if (keys.Update(name) is { Exists: true } key) return RespValue.Array([RespValue.Bulk(name), .. pop(key)]);
        }

        return RespValue.NullArray;
    }

    private static RespValue PopList(KeySet keys, CommandArguments arguments, int countAt)
    {
        var (names, isLeft, count) = arguments.MultiPop(countAt, "left"u8, "right"u8);
        return PopFirst(keys, arguments.From(countAt + 1).Take(names), key => [RespValue.Array(ListCommands.Pop(key, count, isLeft))]);
    }

    private static RespValue PopSortedSet(KeySet keys, CommandArguments arguments, int countAt)
    {
        var (names, isLowest, count) = arguments.MultiPop(countAt, "min"u8, "max"u8);
        return PopFirst(keys, arguments.From(countAt + 1).Take(names), key =>
            [RespValue.Array([.. SortedSetCommands.Pop(key, count, isLowest).Chunk(2).Select(RespValue.Array)])]);
    }

    private static RespValue Move(KeySet keys, CommandArguments arguments, bool fromLeft, bool toLeft)
    {
        var source = keys.Update(arguments[1]);
        var expiresAt = source.ExpiresAt;
        if (ListCommands.Pop(source, 1, fromLeft) is not [var value]) return RespValue.Null;
        var target = keys.Update(arguments[2]);
        ListCommands.Push(target, [value.Bytes], toLeft);
        // Rotating a list of one element has deleted it in between.
        if (target == source) target.Set(target.Value, target.ContentType, expiresAt);
        return value;
    }
}
