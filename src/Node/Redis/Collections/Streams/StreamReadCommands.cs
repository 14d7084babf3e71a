using static AkkaKv.Node.StreamSyntax;

namespace AkkaKv.Node;

/// <summary><c>XREAD</c> and <c>XREADGROUP</c>.</summary>
internal static class StreamReadCommands
{
    private static readonly KeyPositions _keys = new(0, 0, 0) { Find = KeysOf };

    /// <param name="First">The index of the first key. The IDs follow the keys.</param>
    /// <param name="Streams">The number of keys.</param>
    /// <param name="GroupAt">The index of the group's name, which the consumer's follows; 0 for none.</param>
    /// <param name="Count">The maximum number of entries from each stream.</param>
    /// <param name="Timeout">Milliseconds; null not to block.</param>
    /// <param name="SkipsPending">True if the entries need no acknowledgment.</param>
    private readonly record struct Options(int First, int Streams, int GroupAt, long Count, long? Timeout, bool SkipsPending);

    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        CollectionCommand.OnKeys("xread", -4, CommandTraits.None, _keys, Read) with
        {
            Blocking = new(TimeoutOf)
            {
                Pin = CollectionCommand.OnKeys("xread", -4, CommandTraits.None, _keys, PinLastIds),
                SplitByKey = SplitByKey,
            },
        },
        CollectionCommand.OnKeys("xreadgroup", -7, CommandTraits.Write, _keys, Read) with { Blocking = new(TimeoutOf) },
    ];

    private static long? TimeoutOf(CommandArguments arguments) => Parse(arguments).Timeout;

    private static IEnumerable<ReadOnlyMemory<byte>[]> SplitByKey(CommandArguments arguments)
    {
        var options = Parse(arguments);
        for (var at = options.First; at < options.First + options.Streams; at++)
            yield return [.. arguments.From(0).Take(options.First), arguments[at], arguments[at + options.Streams]];
    }

    private static KeyPositions KeysOf(CommandArguments arguments)
    {
        try
        {
            var options = Parse(arguments);
            return new KeyPositions(options.First, options.First + options.Streams - 1);
        }
        catch (CommandException)
        {
            // The command reports the error when it runs.
            return default;
        }
    }

    private static Options Parse(CommandArguments arguments)
    {
        var (options, hasGroup) = (new Options { Count = long.MaxValue }, arguments.Is(0, "xreadgroup"u8));
        for (var i = 1; options.First == 0; i++)
        {
            var (option, following) = (i < arguments.Count ? arguments.Word(i) : "", arguments.Count - i - 1);
            options = (option, following) switch
            {
                ("block", > 0) =>
                    options with { Timeout = arguments.Integer(++i, long.MinValue, "timeout is not an integer or out of range") },
                ("count", > 0) => options with { Count = arguments.Integer(++i) is > 0 and var count ? count : long.MaxValue },
                ("streams", > 0) when following % 2 == 0 => options with { First = i + 1, Streams = following / 2 },
                ("streams", > 0) => throw new CommandException(
                    $"ERR Unbalanced '{arguments.Word(0)}' list of streams: for each stream key an ID or '{(hasGroup ? '>' : '$')}' "
                    + "must be specified."),
                ("group", > 1) or ("noack", _) when !hasGroup => throw new CommandException(
                    $"ERR The {option.ToUpperInvariant()} option is only supported by XREADGROUP. You called XREAD instead."),
                ("group", > 1) => options with { GroupAt = (i += 2) - 1 },
                ("noack", _) => options with { SkipsPending = true },
                ("claim", > 0) => throw new CommandException(RespValue.Unsupported("ERR CLAIM is not supported. Use XAUTOCLAIM.")),
                _ => throw CommandException.Syntax(),
            };
            if (options.Timeout < 0) throw new CommandException("ERR timeout is negative");
        }

        return hasGroup && options.GroupAt == 0 ? throw new CommandException("ERR Missing GROUP option for XREADGROUP") : options;
    }

    /// <summary>Returns the command with absolute IDs, so that it does not skip the entries that arrive while it waits.</summary>
    private static RespValue PinLastIds(KeySet keys, CommandArguments arguments)
    {
        var (options, words) = (Parse(arguments), CollectionCommand.Bulks(arguments.From(0)));
        for (var at = options.First; at < options.First + options.Streams; at++)
            words[at + options.Streams] = ReplyOf(StartOf(Open(keys.Read(arguments[at])), arguments[at + options.Streams]));
        return RespValue.Array(words);
    }

    private static StreamId StartOf(StreamTree stream, ReadOnlyMemory<byte> text) => text.Span switch
    {
        [(byte)'+'] when stream.Range(default, StreamId.Maximum, 1, isReversed: true) is [var last] => new StreamId(last.Id.Value - 1),
        [(byte)'$' or (byte)'+'] => stream.State.LastId,
        [(byte)'>'] => throw new CommandException(
            "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option."),
        _ => Id(text),
    };

    private static RespValue Read(KeySet keys, CommandArguments arguments)
    {
        var (options, results, budget) = (Parse(arguments), new List<RespValue>(), default(ReplyBudget));
        for (var at = options.First; at < options.First + options.Streams; at++)
        {
            var entries = options.GroupAt > 0
                ? ReadGroup(keys.Update(arguments[at]), arguments, at, options)
                : ReadStream(Open(keys.Read(arguments[at])), arguments[at + options.Streams], options.Count);
            if (!budget.TryAdd(entries)) return ReplyBudget.Exceeded;
            if (entries.Kind != RespKind.Null) results.AddRange(RespValue.Bulk(arguments[at]), entries);
        }

        return results.Count == 0 ? RespValue.NullArray : RespValue.NestedMap([.. results]);
    }

    private static RespValue ReadStream(StreamTree stream, ReadOnlyMemory<byte> start, long count) =>
        stream.After(StartOf(stream, start), count) is [_, ..] entries ? ReplyOf(entries) : RespValue.Null;

    private static RespValue ReadGroup(KeyState key, CommandArguments arguments, int at, Options options)
    {
        var (stream, consumer, start) = (Open(key), arguments[options.GroupAt + 1], arguments[at + options.Streams]);
        var group = stream.FindGroup(arguments[options.GroupAt]) ?? throw new CommandException(
            $"NOGROUP No such key '{arguments.Excerpt(at)}' or consumer group '{arguments.Excerpt(options.GroupAt)}' "
            + "in XREADGROUP with GROUP option");
        if (start.Span is [((byte)'$' or (byte)'+') and var sign])
        {
            throw new CommandException(
                $"ERR The {(char)sign} ID is meaningless in the context of XREADGROUP: pass > for new entries, or an ID for pending ones.");
        }

        var history = start.Span is [(byte)'>'] ? default(StreamId?) : Id(start);
        var entries = history is null ? group.TakeNew(options.Count) : [];
        group.Touch(consumer, key.Now, isActive: entries.Count > 0 && !options.SkipsPending);
        if (!options.SkipsPending) entries.ForEach(entry => group.SetPending(new PendingEntry(entry.Id, consumer, key.Now, 1)));
        if (history is not { } after) return key.Save(stream.Collection, entries.Count > 0 ? ReplyOf(entries) : RespValue.Null);

        var pending = after == StreamId.Maximum ? [] : group.ReadPending(consumer, new(after.Value + 1), StreamId.Maximum, options.Count);
        stream.Entries.Prefetch(pending.Select(entry => entry.Id));
        return key.Save(stream.Collection, RespValue.Array([.. pending.Select(Redeliver)]));

        RespValue Redeliver(PendingEntry earlier)
        {
            if (stream.Get(earlier.Id) is not { } entry) return RespValue.Array(ReplyOf(earlier.Id), RespValue.NullArray);
            group.SetPending(earlier with { DeliveredAt = key.Now, Deliveries = earlier.Deliveries + 1 });
            return ReplyOf(entry);
        }
    }
}
