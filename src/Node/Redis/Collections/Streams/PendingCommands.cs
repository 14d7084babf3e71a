using System.Globalization;
using static AkkaKv.Node.CollectionCommand;
using static AkkaKv.Node.StreamSyntax;

namespace AkkaKv.Node;

/// <summary>The commands on the entries that a consumer group has delivered, and that have not been acknowledged.</summary>
internal static class PendingCommands
{
    /// <summary><c>XAUTOCLAIM</c> examines at most this many entries for each one that it may claim.</summary>
    private const int AttemptsPerClaim = 10;

    private readonly record struct ClaimOptions(long DeliveredAt, long Deliveries, StreamId LastId, bool IsForced, bool OnlyIds);

    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        Write("xack", -4, Acknowledge),
        Read("xpending", -3, (key, arguments) => arguments.Count == 3 ? Summarize(GroupOf(Open(key), arguments)) : List(key, arguments)),
        Write("xclaim", -6, Claim),
        Write("xautoclaim", -6, ClaimIdle),
    ];

    private static RespValue Acknowledge(KeyState key, CommandArguments arguments)
    {
        var stream = Open(key);
        if (stream.FindGroup(arguments[2]) is not { } group) return RespValue.Integer(0);
        var ids = arguments.From(3).Select(Id).ToList();
        group.Pending.Prefetch(ids);
        return key.Save(stream.Collection, RespValue.Integer(ids.Count(group.Acknowledge)));
    }

    private static RespValue Summarize(ConsumerGroup group)
    {
        if (group.Pending.Count == 0) return RespValue.Array(RespValue.Integer(0), RespValue.Null, RespValue.Null, RespValue.NullArray);
        var consumers = group.Consumers.ReadAll().Select(StreamConsumer.Decode)
            .Select(consumer => (consumer.Name, group.PendingOf(consumer.Name).Count)).Where(one => one.Count > 0)
            .Select(one => RespValue.Array(RespValue.Bulk(one.Name), RespValue.Bulk(one.Count.ToString(CultureInfo.InvariantCulture))));
        return RespValue.Array(RespValue.Integer(group.Pending.Count), End(false), End(true), RespValue.Array([.. consumers]));

        RespValue End(bool isLast) => ReplyOf(StreamCoding.IdOf(group.Pending.Range(default, StreamId.Maximum, 1, isLast)[0]));
    }

    private static RespValue List(KeyState key, CommandArguments arguments)
    {
        if (arguments.Count is < 6 or > 9) return RedisErrors.Syntax;
        var (minimumIdle, at) = arguments.Is(3, "idle"u8) ? (arguments.Integer(4), 5) : (0, 3);
        if (arguments.Count < at + 3) return RedisErrors.Syntax;
        var (count, first, last) = (Math.Max(0, arguments.Integer(at + 2)), Bound(arguments[at], false), Bound(arguments[at + 1], true));
        var consumer = at + 3 < arguments.Count ? arguments[at + 3] : default(ReadOnlyMemory<byte>?);
        var pending = GroupOf(Open(key), arguments).ReadPending(consumer, first, last, minimumIdle > 0 ? long.MaxValue : count);
        return RespValue.Array(
        [
            .. pending.Where(entry => IdleOf(entry, key) >= minimumIdle).Take(int.CreateSaturating(count)).Select(entry => RespValue.Array(
                ReplyOf(entry.Id), RespValue.Bulk(entry.Consumer), RespValue.Integer(IdleOf(entry, key)),
                RespValue.Integer(entry.Deliveries))),
        ]);
    }

    private static long IdleOf(PendingEntry entry, KeyState key) => Math.Max(0, key.Now - entry.DeliveredAt);

    private static RespValue Claim(KeyState key, CommandArguments arguments)
    {
        var (stream, claimed) = (Open(key), new List<RespValue>());
        var group = GroupOf(stream, arguments);
        var minimumIdle = arguments.Integer(4, long.MinValue, "Invalid min-idle-time argument for XCLAIM");
        var ids = arguments.From(5).Select(text => StreamId.Parse(text.Span)).TakeWhile(id => id is not null).Cast<StreamId>().ToList();
        var options = ParseClaim(arguments, 5 + ids.Count, key.Now);
        if (options.LastId > group.State.LastId) group.State = group.State with { LastId = options.LastId };
        group.Pending.Prefetch(ids);
        stream.Entries.Prefetch(ids);
        foreach (var id in ids)
        {
            var pending = group.FindPending(id);
            if (stream.Get(id) is not { } entry)
            {
                group.Acknowledge(id);
            }
            else if (pending is null ? options.IsForced : IdleOf(pending.Value, key) >= minimumIdle)
            {
                var deliveries = options.Deliveries >= 0 ? options.Deliveries : (pending?.Deliveries ?? 1) + (options.OnlyIds ? 0 : 1);
                group.SetPending(new PendingEntry(id, arguments[3], options.DeliveredAt, deliveries));
                claimed.Add(options.OnlyIds ? ReplyOf(id) : ReplyOf(entry));
            }
        }

        group.Touch(arguments[3], key.Now, isActive: claimed.Count > 0);
        return key.Save(stream.Collection, RespValue.Array([.. claimed]));
    }

    private static ClaimOptions ParseClaim(CommandArguments arguments, int index, long now)
    {
        var options = new ClaimOptions { DeliveredAt = now, Deliveries = -1 };
        for (; index < arguments.Count; index++)
        {
            options = (arguments.Word(index), index + 1 < arguments.Count) switch
            {
                ("force", _) => options with { IsForced = true },
                ("justid", _) => options with { OnlyIds = true },
                ("idle", true) => options with { DeliveredAt = unchecked(now - Number("IDLE")) },
                ("time", true) => options with { DeliveredAt = Number("TIME") },
                ("retrycount", true) => options with { Deliveries = Number("RETRYCOUNT") },
                ("lastid", true) => options with { LastId = Id(arguments[++index]) },
                _ => throw new CommandException($"ERR Unrecognized XCLAIM option '{arguments.Excerpt(index)}'"),
            };
        }

        return options.DeliveredAt < 0 || options.DeliveredAt > now ? options with { DeliveredAt = now } : options;

        long Number(string option) => arguments.Integer(++index, long.MinValue, $"Invalid {option} option argument for XCLAIM");
    }

    private static RespValue ClaimIdle(KeyState key, CommandArguments arguments)
    {
        var minimumIdle = arguments.Integer(4, long.MinValue, "Invalid min-idle-time argument for XAUTOCLAIM");
        var (first, count, onlyIds) = (Bound(arguments[5], isUpper: false), 100L, false);
        for (var i = 6; i < arguments.Count; i++)
        {
            if (arguments.Is(i, "justid"u8)) onlyIds = true;
            else if (!arguments.Is(i, "count"u8) || ++i == arguments.Count) return RedisErrors.Syntax;
            else if (!arguments.TryGetInteger(i, out count) || count is < 1 or > long.MaxValue / 16)
                return RespValue.Error("ERR COUNT must be > 0");
        }

        var (stream, claimed, deleted, examined) = (Open(key), new List<RespValue>(), new List<RespValue>(), 0);
        var group = GroupOf(stream, arguments);
        var candidates = group.ReadPending(null, first, StreamId.Maximum, (count * AttemptsPerClaim) + 1);
        stream.Entries.Prefetch(candidates.Select(candidate => candidate.Id));
        while (examined < Math.Min(candidates.Count, count * AttemptsPerClaim) && claimed.Count + deleted.Count < count)
        {
            var pending = candidates[examined++];
            if (stream.Get(pending.Id) is not { } entry)
            {
                group.Acknowledge(pending.Id);
                deleted.Add(ReplyOf(pending.Id));
            }
            else if (IdleOf(pending, key) >= minimumIdle)
            {
                group.SetPending(new PendingEntry(pending.Id, arguments[3], key.Now, pending.Deliveries + (onlyIds ? 0 : 1)));
                claimed.Add(onlyIds ? ReplyOf(entry.Id) : ReplyOf(entry));
            }
        }

        group.Touch(arguments[3], key.Now, isActive: claimed.Count > 0);
        var next = ReplyOf(candidates.ElementAtOrDefault(examined).Id);
        return key.Save(stream.Collection, RespValue.Array(next, RespValue.Array([.. claimed]), RespValue.Array([.. deleted])));
    }
}
