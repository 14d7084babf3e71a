using static AkkaKv.Node.CollectionCommand;

namespace AkkaKv.Node;

/// <summary>The commands on a range of a sorted set. Each range is first converted to ranks.</summary>
internal static class SortedSetRangeCommands
{
    private delegate (long Start, long End) RankRange(SortedSetTree set);

    private enum By
    {
        Rank,
        Score,
        Lex,
    }

    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        Ranging("zrange", by: null, isReversed: null),
        Ranging("zrevrange", By.Rank, isReversed: true),
        Ranging("zrangebyscore", By.Score, isReversed: false),
        Ranging("zrevrangebyscore", By.Score, isReversed: true),
        Ranging("zrangebylex", By.Lex, isReversed: false),
        Ranging("zrevrangebylex", By.Lex, isReversed: true),
        OnKeys("zrangestore", -5, CommandTraits.Write, new KeyPositions(1, 2), (keys, arguments) =>
            SortedSetCommands.Store(keys.Update(arguments[1]), Select(keys.Read(arguments[2]), arguments, 3, null, null).Members)),
        Read("zcount", 4, (key, arguments) => Count(key, Parse(By.Score, arguments, 2, 3))),
        Read("zlexcount", 4, (key, arguments) => Count(key, Parse(By.Lex, arguments, 2, 3))),
        Write("zremrangebyrank", 4, (key, arguments) => Remove(key, Parse(By.Rank, arguments, 2, 3))),
        Write("zremrangebyscore", 4, (key, arguments) => Remove(key, Parse(By.Score, arguments, 2, 3))),
        Write("zremrangebylex", 4, (key, arguments) => Remove(key, Parse(By.Lex, arguments, 2, 3))),
    ];

    private static KeyCommand Ranging(string name, By? by, bool? isReversed) => Read(name, -4, (key, arguments) =>
    {
        var (members, hasScores) = Select(key, arguments, 2, by, isReversed);
        return SortedSetCommands.ReplyOf(members, hasScores);
    });

    /// <summary>The range starts at the index <paramref name="at"/>. Options decide what the command's name has left open.</summary>
    private static (List<ScoredMember> Members, bool HasScores) Select(
        KeyState key, CommandArguments arguments, int at, By? by, bool? isReversed)
    {
        var (hasScores, offset, limit) = (false, 0L, -1L);
        for (var i = at + 2; i < arguments.Count; i++)
        {
            var option = arguments.Word(i);
            if (option == "withscores" && at == 2) hasScores = true;
            else if (option == "limit" && i + 2 < arguments.Count) (offset, limit) = (arguments.Integer(++i), arguments.Integer(++i));
            else if (option == "rev" && isReversed is null) isReversed = true;
            else if (option is "byscore" or "bylex" && by is null) by = option == "bylex" ? By.Lex : By.Score;
            else throw CommandException.Syntax();
        }

        if ((by ??= By.Rank) == By.Rank && limit != -1)
            throw new CommandException("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
        if (by == By.Lex && hasScores) throw new CommandException("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
        var range = isReversed == true && by != By.Rank ? Parse(by.Value, arguments, at + 1, at) : Parse(by.Value, arguments, at, at + 1);
        var set = SortedSetCommands.Open(key);
        var (start, end) = range(set);
        if (by == By.Rank) (start, end, offset) = isReversed == true ? (set.Count - end, set.Count - start, 0) : (start, end, 0);
        if (offset < 0 || offset >= end - start) return ([], hasScores);

        var count = Math.Min(end - start - offset, limit < 0 ? long.MaxValue : limit);
        start = isReversed == true ? end - offset - count : start + offset;
        var members = set.Range(start, start + count);
        if (isReversed == true) members.Reverse();
        return (members, hasScores);
    }

    private static RespValue Count(KeyState key, RankRange range)
    {
        var (start, end) = range(SortedSetCommands.Open(key));
        return RespValue.Integer(end - start);
    }

    private static RespValue Remove(KeyState key, RankRange range)
    {
        var set = SortedSetCommands.Open(key);
        var (start, end) = range(set);
        if (end - start == set.Count) key.Delete();
        else set.RemoveRange(start, end);
        return key.Save(set.Collection, RespValue.Integer(end - start));
    }

    private static RankRange Parse(By by, CommandArguments arguments, int lowAt, int highAt)
    {
        if (by == By.Rank)
        {
            var (first, last) = (arguments.Integer(lowAt), arguments.Integer(highAt));
            return set => Clamp(first, last, set.Count);
        }

        var low = by == By.Score ? ScoreBound(arguments[lowAt].Span, isUpper: false) : LexBound(arguments[lowAt], isUpper: false);
        var high = by == By.Score ? ScoreBound(arguments[highAt].Span, isUpper: true) : LexBound(arguments[highAt], isUpper: true);
        return set => set.Count > 0 && low(set) is var start ? (start, Math.Max(start, high(set))) : default;
    }

    private static Func<SortedSetTree, long> ScoreBound(ReadOnlySpan<byte> text, bool isUpper)
    {
        var isOpen = text is [(byte)'(', ..];
        var score = ArgumentParsing.ParseFloat(isOpen ? text[1..] : text) ?? throw new CommandException("ERR min or max is not a float");
        return set => set.CountBelow(score, includesEqual: isOpen != isUpper);
    }

    private static Func<SortedSetTree, long> LexBound(ReadOnlyMemory<byte> text, bool isUpper) => text.Span switch
    {
        [(byte)'-'] => _ => 0,
        [(byte)'+'] => set => set.Count,
        [((byte)'[' or (byte)'(') and var bracket, ..] => set =>
            set.CountBefore(bracket == '(' == isUpper ? text[1..] : (byte[])[.. text.Span[1..], 0]),
        _ => throw new CommandException("ERR min or max not valid string range item"),
    };
}
