using static AkkaKv.Node.CollectionCommand;
using static AkkaKv.Node.StreamSyntax;

namespace AkkaKv.Node;

/// <summary>The commands on the entries of a stream.</summary>
internal static class StreamCommands
{
    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        Write("xadd", -5, Add),
        Write("xtrim", -4, Trim),
        Write("xdel", -3, Delete),
        Write("xsetid", -3, SetId),
        Read("xlen", 2, (key, _) => RespValue.Integer(Open(key).State.Length)),
        Read("xrange", -4, (key, arguments) => Range(key, arguments, isReversed: false)),
        Read("xrevrange", -4, (key, arguments) => Range(key, arguments, isReversed: true)),
    ];

    private static RespValue Add(KeyState key, CommandArguments arguments)
    {
        var options = new TrimOptions();
        var at = options.Parse(arguments, isAdd: true);
        var text = at < arguments.Count ? arguments[at] : "*"u8.ToArray();
        var hasTimeOnly = text.Span.EndsWith("-*"u8) && text.Span.Count((byte)'-') == 1;
        var given = text.Span is [(byte)'*'] ? default(StreamId?) : Id(hasTimeOnly ? text[..^2] : text);
        options.Validate(isAdd: true);
        if (arguments.Count - at < 3 || (arguments.Count - at) % 2 == 0) return RedisErrors.WrongArity("xadd");
        if (given == default(StreamId) && !hasTimeOnly) return RespValue.Error("ERR The ID specified in XADD must be greater than 0-0");

        var stream = Open(key);
        if (!key.Exists && !options.CreatesStream) return RespValue.Null;
        var last = stream.State.LastId;
        if (last == StreamId.Maximum) return RespValue.Error("ERR The stream has exhausted the last possible ID, unable to add more items");
        var id = given is not { } chosen ? new StreamId(UInt128.Max(last.Value + 1, new UInt128((ulong)key.Now, 0)))
            : hasTimeOnly && chosen.Milliseconds == last.Milliseconds ? new StreamId(last.Milliseconds, unchecked(last.Sequence + 1))
            : chosen;
        if (id <= last) return RespValue.Error("ERR The ID specified in XADD is equal or smaller than the target stream top item");
        stream.Append(new StreamEntry(id, [.. arguments.From(at + 1)]));
        options.Apply(stream);
        return key.Save(stream.Collection, ReplyOf(id));
    }

    private static RespValue Trim(KeyState key, CommandArguments arguments)
    {
        var options = new TrimOptions();
        if (options.Parse(arguments, isAdd: false) < arguments.Count) return RedisErrors.Syntax;
        options.Validate(isAdd: false);
        var stream = Open(key);
        return key.Save(stream.Collection, RespValue.Integer(options.Apply(stream)));
    }

    private static RespValue Delete(KeyState key, CommandArguments arguments)
    {
        if (!key.Exists) return RespValue.Integer(0);
        var (stream, ids) = (Open(key), arguments.From(2).Select(Id).ToList());
        stream.Entries.Prefetch(ids);
        return key.Save(stream.Collection, RespValue.Integer(ids.Count(stream.Delete)));
    }

    private static RespValue Range(KeyState key, CommandArguments arguments, bool isReversed)
    {
        var (first, last) = (Bound(arguments[isReversed ? 3 : 2], isUpper: false), Bound(arguments[isReversed ? 2 : 3], isUpper: true));
        var count = long.MaxValue;
        for (var i = 4; i < arguments.Count; i += 2)
            count = arguments.Is(i, "count"u8) && i + 1 < arguments.Count ? arguments.Integer(i + 1) : throw CommandException.Syntax();
        var stream = Open(key);
        return !key.Exists ? RespValue.Array() : count <= 0 ? RespValue.NullArray : ReplyOf(stream.Range(first, last, count, isReversed));
    }

    private static RespValue SetId(KeyState key, CommandArguments arguments)
    {
        var (id, added, deleted) = (Id(arguments[2]), default(long?), default(StreamId));
        for (var i = 3; i < arguments.Count; i += 2)
        {
            if (i + 1 == arguments.Count) return RedisErrors.Syntax;
            if (arguments.Choose(i, "entriesadded"u8, "maxdeletedid"u8)) added = arguments.Integer(i + 1);
            else deleted = Id(arguments[i + 1]);
            if (added < 0) return RespValue.Error("ERR entries_added must be positive");
            if (id < deleted) return TooSmall("ID", "the provided max_deleted_entry_id");
        }

        if (!key.Exists) return NoSuchKey;
        var stream = Open(key);
        var state = stream.State;
        if (id < state.HighestDeletedId) return TooSmall("ID", "current max_deleted_entry_id");
        if (stream.After(id, 1).Count > 0) return TooSmall("ID", "the target stream top item");
        if (added < state.Length) return TooSmall("entries_added", "the target stream length");
        stream.State = new StreamState(id, deleted == default ? state.HighestDeletedId : deleted, added ?? state.Added, state.Length);
        return key.Save(stream.Collection, RespValue.Ok);

        static RespValue TooSmall(string what, string than) =>
            RespValue.Error($"ERR The {what} specified in XSETID is smaller than {than}");
    }
}
