using static AkkaKv.Node.CollectionCommand;

namespace AkkaKv.Node;

/// <summary>The commands on one list.</summary>
internal static class ListCommands
{
    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        Write("lpush", -3, (key, arguments) => Push(key, arguments.From(2), isLeft: true)),
        Write("rpush", -3, (key, arguments) => Push(key, arguments.From(2), isLeft: false)),
        Write("lpushx", -3, (key, arguments) => key.Exists ? Push(key, arguments.From(2), isLeft: true) : RespValue.Integer(0)),
        Write("rpushx", -3, (key, arguments) => key.Exists ? Push(key, arguments.From(2), isLeft: false) : RespValue.Integer(0)),
        Write("lpop", -2, (key, arguments) => Pop(key, arguments, isLeft: true)),
        Write("rpop", -2, (key, arguments) => Pop(key, arguments, isLeft: false)),
        Read("llen", 2, (key, _) => RespValue.Integer(Open(key).Count)),
        Read("lindex", 3, Index),
        Read("lrange", 4, Range),
        Read("lpos", -3, Position),
        Write("lset", 4, Set),
        Write("ltrim", 4, Trim),
        Write("linsert", 5, Insert),
        Write("lrem", 4, Remove),
    ];

    public static RespValue Push(KeyState key, IEnumerable<ReadOnlyMemory<byte>> values, bool isLeft)
    {
        var list = Open(key);
        TreeEntry[] entries = [.. values.Select(value => EntryOf(list, value))];
        if (isLeft) Array.Reverse(entries);
        list.Tree.Insert(isLeft ? 0 : list.Count, entries);
        return key.Save(list, RespValue.Integer(list.Count));
    }

    public static RespValue[] Pop(KeyState key, long count, bool isLeft)
    {
        var list = Open(key);
        var start = isLeft ? 0 : Math.Max(0, list.Count - count);
        var values = ValuesOf(list.Tree.Read(start, count));
        list.Tree.RemoveRange(start, values.Length);
        key.Save(list);
        if (!isLeft) Array.Reverse(values);
        return values;
    }

    private static StoredCollection Open(KeyState key) => key.Open(CollectionType.List);

    private static TreeEntry EntryOf(StoredCollection list, ReadOnlyMemory<byte> value)
    {
        list.CheckElementSize(value.Length);
        return new TreeEntry(default, value);
    }

    private static RespValue[] ValuesOf(IEnumerable<TreeEntry> entries) => Bulks(entries.Select(entry => entry.Value));

    private static long? Resolve(long index, long length) => index < -length || index >= length ? null : (index + length) % length;

    /// <summary>The positions of a value among the first or the last elements, starting at that end.</summary>
    private static IEnumerable<long> Find(StoredCollection list, ReadOnlyMemory<byte> value, bool isReversed, int within = int.MaxValue)
    {
        var count = Math.Min(list.Count, within);
        var start = isReversed ? list.Count - count : 0;
        var position = isReversed ? list.Count - 1 : 0;
        foreach (var entry in list.Tree.Walk(start, start + count, isReversed))
        {
            if (entry.Value.Span.SequenceEqual(value.Span)) yield return position;
            position += isReversed ? -1 : 1;
        }
    }

    /// <summary>A count of 0 means all.</summary>
    private static int LimitOf(long count) => count == 0 ? int.MaxValue : int.CreateSaturating(Math.Abs(count));

    private static RespValue Pop(KeyState key, CommandArguments arguments, bool isLeft)
    {
        if (arguments.Count > 3) return RedisErrors.WrongArity(arguments.Word(0));
        if (arguments.Count == 2) return Pop(key, 1, isLeft).FirstOrDefault();
        var count = arguments.NonNegative(2);
        return key.Exists ? RespValue.Array(Pop(key, count, isLeft)) : RespValue.NullArray;
    }

    private static RespValue Index(KeyState key, CommandArguments arguments) =>
        key.Exists && Open(key) is var list && Resolve(arguments.Integer(2), list.Count) is { } position
            ? RespValue.Bulk(list.Tree[position].Value)
            : RespValue.Null;

    private static RespValue Range(KeyState key, CommandArguments arguments)
    {
        var (first, last, list) = (arguments.Integer(2), arguments.Integer(3), Open(key));
        var (start, end) = Clamp(first, last, list.Count);
        return RespValue.Array(ValuesOf(list.Tree.Read(start, end - start)));
    }

    private static RespValue Position(KeyState key, CommandArguments arguments)
    {
        var (rank, count, within) = (1L, default(long?), 0L);
        for (var i = 3; i < arguments.Count; i += 2)
        {
            if (i + 1 == arguments.Count) return RedisErrors.Syntax;
            if (arguments.Is(i, "count"u8)) count = arguments.Integer(i + 1, 0, "COUNT can't be negative");
            else if (arguments.Is(i, "maxlen"u8)) within = arguments.Integer(i + 1, 0, "MAXLEN can't be negative");
            else if (arguments.Is(i, "rank"u8)) rank = arguments.Symmetric(i + 1);
            else return RedisErrors.Syntax;
            if (rank != 0) continue;
            return RespValue.Error(
                "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... "
                + "or use negative to start from the end of the list");
        }

        var matches = Find(Open(key), arguments[2], rank < 0, LimitOf(within)).Skip(LimitOf(rank) - 1).Select(RespValue.Integer);
        if (count is not { } wanted) return matches.FirstOrDefault();
        RespValue[] positions = [.. matches.Take(Math.Min(LimitOf(wanted), RangeSize.MaximumEntries + 1))];
        RangeSize.Check(positions.Length, bytes: 0);
        return RespValue.Array(positions);
    }

    private static RespValue Set(KeyState key, CommandArguments arguments)
    {
        if (!key.Exists) return NoSuchKey;
        var list = Open(key);
        if (Resolve(arguments.Integer(2), list.Count) is not { } position) return RespValue.Error("ERR index out of range");
        list.Tree.Replace(position, EntryOf(list, arguments[3]));
        return key.Save(list, RespValue.Ok);
    }

    private static RespValue Trim(KeyState key, CommandArguments arguments)
    {
        var (first, last, list) = (arguments.Integer(2), arguments.Integer(3), Open(key));
        var (start, end) = Clamp(first, last, list.Count);
        list.Tree.RemoveRange(end, list.Count - end);
        list.Tree.RemoveRange(0, start);
        return key.Save(list, RespValue.Ok);
    }

    private static RespValue Insert(KeyState key, CommandArguments arguments)
    {
        var (isAfter, list) = (arguments.Choose(2, "after"u8, "before"u8), Open(key));
        var pivot = Find(list, arguments[3], isReversed: false).FirstOrDefault(-1);
        if (pivot < 0) return RespValue.Integer(key.Exists ? -1 : 0);
        list.Tree.Insert(isAfter ? pivot + 1 : pivot, EntryOf(list, arguments[4]));
        return key.Save(list, RespValue.Integer(list.Count));
    }

    private static RespValue Remove(KeyState key, CommandArguments arguments)
    {
        var (count, list) = (arguments.Symmetric(2), Open(key));
        List<(long Start, long End)> runs = [];
        foreach (var position in Find(list, arguments[3], isReversed: count < 0).Take(LimitOf(count)))
        {
            if (runs is [.., var (start, end)] && (position == end || position == start - 1))
                runs[^1] = (Math.Min(start, position), Math.Max(end, position + 1));
            else
                runs.Add((position, position + 1));
            RangeSize.Check(runs.Count, bytes: 0);
        }

        // Removing the last run first keeps the positions of the others.
        if (count >= 0) runs.Reverse();
        foreach (var (start, end) in runs) list.Tree.RemoveRange(start, end - start);
        return key.Save(list, RespValue.Integer(runs.Sum(run => run.End - run.Start)));
    }
}
