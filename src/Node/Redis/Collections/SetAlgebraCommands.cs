using static AkkaKv.Node.CollectionCommand;

namespace AkkaKv.Node;

/// <summary>The commands that combine sets or sorted sets, such as <c>SUNION</c> and <c>ZINTERSTORE</c>.</summary>
internal static class SetAlgebraCommands
{
    private static readonly KeyPositions _all = new(1, -1);

    private enum Output
    {
        Reply,
        Store,
        Count,
    }

    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        .. Enum.GetValues<SetOperation>().SelectMany(CommandsOf),
        OnKeys("sintercard", -3, CommandTraits.None, KeyPositions.Counted(1), CountSets),
        OnKeys("zintercard", -3, CommandTraits.None, KeyPositions.Counted(1), SortedSets(SetOperation.Inter, Output.Count)),
    ];

    private static IEnumerable<RedisCommand> CommandsOf(SetOperation operation)
    {
        var name = operation.ToString().ToLowerInvariant();
        yield return OnKeys($"s{name}", -2, CommandTraits.None, _all, (keys, arguments) =>
            SetCommands.ReplyOf(CombineSets(keys, arguments.From(1), operation).ConvertAll(one => new TreeEntry(one.Member, default))));
        yield return OnKeys($"s{name}store", -3, CommandTraits.Write, _all, (keys, arguments) => StoreSet(keys, arguments, operation));
        yield return OnKeys($"z{name}", -3, CommandTraits.None, KeyPositions.Counted(1), SortedSets(operation, Output.Reply));
        yield return OnKeys($"z{name}store", -4, CommandTraits.Write, new(1, 1) { CountAt = 2 }, SortedSets(operation, Output.Store));
    }

    private static List<ScoredMember> CombineSets(KeySet keys, IEnumerable<ReadOnlyMemory<byte>> names, SetOperation operation) =>
        SetAlgebra.Combine(operation, [.. names.Select(name => new SetOperand(new(keys.Read(name).Open(CollectionType.Set))))], Math.Max);

    private static RespValue StoreSet(KeySet keys, CommandArguments arguments, SetOperation operation)
    {
        var (members, target) = (CombineSets(keys, arguments.From(2), operation), keys.Update(arguments[1]));
        var set = target.Create(CollectionType.Set);
        new MemberIndex(set).Fill(members, member => member.Member, _ => default);
        return target.Replace(set);
    }

    private static RespValue CountSets(KeySet keys, CommandArguments arguments)
    {
        var (count, limit) = (arguments.Integer(1, 1, "numkeys should be greater than 0"), 0L);
        if (count > arguments.Count - 2) return RespValue.Error("ERR Number of keys can't be greater than number of args");
        for (var i = 2 + (int)count; i < arguments.Count; i += 2)
            limit = arguments.Is(i, "limit"u8) && i + 1 < arguments.Count ? LimitOf(arguments, i + 1) : throw CommandException.Syntax();
        return CountOf(CombineSets(keys, arguments.From(2).Take((int)count), SetOperation.Inter), limit);
    }

    private static long LimitOf(CommandArguments arguments, int index) => arguments.Integer(index, 0, "LIMIT can't be negative");

    private static RespValue CountOf(List<ScoredMember> members, long limit) =>
        RespValue.Integer(limit == 0 ? members.Count : Math.Min(limit, members.Count));

    private static Func<KeySet, CommandArguments, RespValue> SortedSets(SetOperation operation, Output output) => (keys, arguments) =>
    {
        var first = output == Output.Store ? 3 : 2;
        var operands = OpenOperands(keys, arguments, first);
        var (aggregate, hasScores, limit) = (AggregateOf("sum"), false, 0L);
        var isWeighted = operation != SetOperation.Diff && output != Output.Count;
        for (var i = first + operands.Count; i < arguments.Count; i++)
        {
            var (option, following) = (arguments.Word(i), arguments.Count - i - 1);
            if (option == "weights" && isWeighted && following >= operands.Count)
                operands = operands.ConvertAll(operand => operand with { Weight = arguments.Float(++i, "weight value is not a float") });
            else if (option == "aggregate" && isWeighted && following > 0) aggregate = AggregateOf(arguments.Word(++i));
            else if (option == "withscores" && output == Output.Reply) hasScores = true;
            else if (option == "limit" && output == Output.Count && following > 0) limit = LimitOf(arguments, ++i);
            else return RedisErrors.Syntax;
        }

        var members = SetAlgebra.Combine(operation, operands, aggregate);
        return output switch
        {
            Output.Count => CountOf(members, limit),
            Output.Store => SortedSetCommands.Store(keys.Update(arguments[1]), members),
            _ => SortedSetCommands.ReplyOf(SortedSetCommands.Sort(members), hasScores),
        };
    };

    private static List<SetOperand> OpenOperands(KeySet keys, CommandArguments arguments, int first)
    {
        var count = arguments.Integer(first - 1);
        if (count < 1) throw new CommandException($"ERR at least 1 input key is needed for '{arguments.Word(0)}' command");
        if (count > arguments.Count - first) throw CommandException.Syntax();
        return
        [
            .. arguments.From(first).Take((int)count).Select(keys.Read).Select(key =>
                new SetOperand(new(key.Open(key.HeadType == CollectionType.Set ? CollectionType.Set : CollectionType.SortedSet)))),
        ];
    }

    private static Func<double, double, double> AggregateOf(string name) => name switch
    {
        "sum" => (left, right) => left + right,
        "min" => double.MinNumber,
        "max" => double.MaxNumber,
        _ => throw CommandException.Syntax(),
    };
}
