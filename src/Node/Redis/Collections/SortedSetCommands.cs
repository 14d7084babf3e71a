using AkkaKv.Protocol;
using static AkkaKv.Node.CollectionCommand;

namespace AkkaKv.Node;

/// <summary>The commands on the members of a sorted set.</summary>
internal static class SortedSetCommands
{
    [Flags]
    private enum AddOptions
    {
        None = 0,
        IfMissing = 1,
        IfExists = 2,
        IfGreater = 4,
        IfLess = 8,
        CountsChanges = 16,
        Increments = 32,
    }

    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        Write("zadd", -4, (key, arguments) => Add(key, arguments, AddOptions.None)),
        Write("zincrby", 4, (key, arguments) => Add(key, arguments, AddOptions.Increments)),
        Write("zrem", -3, Remove),
        Write("zpopmin", -2, (key, arguments) => Pop(key, arguments, isLowest: true)),
        Write("zpopmax", -2, (key, arguments) => Pop(key, arguments, isLowest: false)),
        Read("zcard", 2, (key, _) => RespValue.Integer(Open(key).Count)),
        Read("zscore", 3, (key, arguments) => ScoreOf(Open(key).ScoreOf(arguments[2]))),
        Read("zmscore", -3, Scores),
        Read("zrank", -3, (key, arguments) => Rank(key, arguments, isReversed: false)),
        Read("zrevrank", -3, (key, arguments) => Rank(key, arguments, isReversed: true)),
        Read("zrandmember", -2, Sample),
        Read("zscan", -3, (key, arguments) => MemberSelection.Scan(key, arguments, "noscores", () => StepsOf(Open(key)))),
    ];

    public static SortedSetTree Open(KeyState key) => new(key.Open(CollectionType.SortedSet));

    public static IEnumerable<ScoredMember> Sort(IEnumerable<ScoredMember> members) =>
        members.OrderBy(member => member.Score).ThenBy(member => member.Member, KeyComparer.Instance);

    public static RespValue ReplyOf(IEnumerable<ScoredMember> members, bool hasScores) =>
        hasScores ? RespValue.Pairs(WithScores(members)) : RespValue.Array(Bulks(members.Select(member => member.Member)));

    /// <summary>Replaces the value of a key with distinct members.</summary>
    public static RespValue Store(KeyState key, List<ScoredMember> members)
    {
        var set = new SortedSetTree(key.Create(CollectionType.SortedSet));
        set.Fill(members);
        return key.Replace(set.Collection);
    }

    /// <summary>Returns alternating members and scores.</summary>
    public static RespValue[] Pop(KeyState key, long count, bool isLowest)
    {
        var set = Open(key);
        var start = isLowest ? 0 : Math.Max(0, set.Count - count);
        var end = isLowest ? Math.Min(count, set.Count) : set.Count;
        var popped = set.Range(start, end);
        set.RemoveRange(start, end);
        key.Save(set.Collection);
        if (!isLowest) popped.Reverse();
        return WithScores(popped);
    }

    private static RespValue ScoreOf(double? score) => score is { } number ? RespValue.Double(LuaNumbers.FormatExactly(number)) : default;

    private static RespValue[] WithScores(IEnumerable<ScoredMember> members) =>
        [.. members.SelectMany(member => new[] { RespValue.Bulk(member.Member), ScoreOf(member.Score) })];

    private static MemberSelection.ScanStep StepsOf(SortedSetTree set) => MemberSelection.StepsOf(set.Members, members =>
        Sort(set.WithoutStale(members).Select(SortedSetTree.Decode))
            .Select(member => new TreeEntry(member.Member, ScoreOf(member.Score).Bytes)));

    private static RespValue Add(KeyState key, CommandArguments arguments, AddOptions options)
    {
        var (members, set) = (ParseAdd(arguments, ref options), Open(key));
        set.Prefetch(members.Select(member => member.Member), options.HasFlag(AddOptions.Increments) ? [] : members);
        var (count, last) = (0, default(double?));
        foreach (var (member, given) in members)
        {
            var old = set.ScoreOf(member);
            if (options.HasFlag(old is null ? AddOptions.IfExists : AddOptions.IfMissing)) continue;
            var score = options.HasFlag(AddOptions.Increments) ? given + (old ?? 0) : given;
            if (double.IsNaN(score)) return RespValue.Error("ERR resulting score is not a number (NaN)");
            if ((options.HasFlag(AddOptions.IfGreater) && score <= old) || (options.HasFlag(AddOptions.IfLess) && score >= old)) continue;
            set.Set(new ScoredMember(member, score), old);
            if (old is null || (old != score && options.HasFlag(AddOptions.CountsChanges))) count++;
            last = score;
        }

        return key.Save(set.Collection, options.HasFlag(AddOptions.Increments) ? ScoreOf(last) : RespValue.Integer(count));
    }

    private static List<ScoredMember> ParseAdd(CommandArguments arguments, ref AddOptions options)
    {
        var index = 2;
        for (; index < arguments.Count && OptionOf(arguments.Word(index)) is not AddOptions.None and var option; index++) options |= option;
        if (index == arguments.Count || (arguments.Count - index) % 2 != 0) throw CommandException.Syntax();
        if (options.HasFlag(AddOptions.IfMissing | AddOptions.IfExists))
            throw new CommandException("ERR XX and NX options at the same time are not compatible");
        if (int.PopCount((int)(options & (AddOptions.IfMissing | AddOptions.IfGreater | AddOptions.IfLess))) > 1)
            throw new CommandException("ERR GT, LT, and/or NX options at the same time are not compatible");
        if (options.HasFlag(AddOptions.Increments) && arguments.Count - index > 2)
            throw new CommandException("ERR INCR option supports a single increment-element pair");
        var members = new List<ScoredMember>();
        for (; index < arguments.Count; index += 2) members.Add(new ScoredMember(arguments[index + 1], arguments.Float(index)));
        return members;
    }

    private static AddOptions OptionOf(string word) => word switch
    {
        "nx" => AddOptions.IfMissing,
        "xx" => AddOptions.IfExists,
        "gt" => AddOptions.IfGreater,
        "lt" => AddOptions.IfLess,
        "ch" => AddOptions.CountsChanges,
        "incr" => AddOptions.Increments,
        _ => AddOptions.None,
    };

    private static RespValue Remove(KeyState key, CommandArguments arguments)
    {
        var set = Open(key);
        set.Prefetch(arguments.From(2), []);
        return key.Save(set.Collection, RespValue.Integer(arguments.From(2).Count(set.Remove)));
    }

    private static RespValue Pop(KeyState key, CommandArguments arguments, bool isLowest) => arguments.Count switch
    {
        2 => RespValue.Array(Pop(key, 1, isLowest)),
        3 => RespValue.Pairs(Pop(key, arguments.NonNegative(2), isLowest)),
        _ => RedisErrors.Syntax,
    };

    private static RespValue Scores(KeyState key, CommandArguments arguments)
    {
        var set = Open(key);
        set.Members.Prefetch(arguments.From(2));
        return RespValue.Array([.. arguments.From(2).Select(set.ScoreOf).Select(ScoreOf)]);
    }

    private static RespValue Rank(KeyState key, CommandArguments arguments, bool isReversed)
    {
        if (arguments.Count > 4) return RedisErrors.WrongArity(arguments.Word(0));
        if (arguments.Count == 4 && !arguments.Is(3, "withscore"u8)) return RedisErrors.Syntax;
        var set = Open(key);
        if (set.ScoreOf(arguments[2]) is not { } score) return arguments.Count == 4 ? RespValue.NullArray : RespValue.Null;
        var below = set.RankOf(new ScoredMember(arguments[2], score));
        var rank = RespValue.Integer(isReversed ? set.Count - 1 - below : below);
        return arguments.Count == 4 ? RespValue.Array(rank, ScoreOf(score)) : rank;
    }

    private static RespValue Sample(KeyState key, CommandArguments arguments)
    {
        var (count, hasScores) = MemberSelection.ParseSample(arguments, "withscores"u8);
        var set = Open(key);
        var picked = set.At(MemberSelection.Sample(arguments, set.Count, count));
        return arguments.Count > 2 ? ReplyOf(picked, hasScores) : picked is [var only] ? RespValue.Bulk(only.Member) : RespValue.Null;
    }
}
