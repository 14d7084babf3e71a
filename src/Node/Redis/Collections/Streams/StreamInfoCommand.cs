using static AkkaKv.Node.RespValue;
using static AkkaKv.Node.StreamSyntax;

namespace AkkaKv.Node;

/// <summary><c>XINFO</c>.</summary>
internal static class StreamInfoCommand
{
    private const int DefaultCount = 10;

    public static RedisCommand Definition { get; } = Container(
        "xinfo", CommandTraits.None,
        ("stream", -3, "<key> [FULL [COUNT <count>]]", "Describes a stream.", DescribeStream),
        ("groups", 3, "<key>", "Lists the consumer groups of a stream.", (key, _) => ListOf(OpenExisting(key).ReadGroups(), DescribeGroup)),
        ("consumers", 4, "<key> <group>", "Lists the consumers of a group.", ListConsumers));

    private static StreamTree OpenExisting(KeyState key) =>
        key.Exists ? Open(key) : throw new CommandException(CollectionCommand.NoSuchKey);

    private static RespValue ListOf<T>(IEnumerable<T> items, Func<T, RespValue> describe) => Array([.. items.Select(describe)]);

    private static RespValue MapOf(params (string Name, RespValue Value)[] fields) =>
        Map([.. fields.SelectMany(field => new[] { Bulk(field.Name), field.Value })]);

    private static (string, RespValue)[] PositionOf(ConsumerGroup group) =>
    [
        ("last-delivered-id", ReplyOf(group.State.LastId)),
        ("entries-read", group.State.EntriesRead == ConsumerGroup.Unknown ? Null : Integer(group.State.EntriesRead)),
        ("lag", group.Lag is { } lag ? Integer(lag) : Null),
    ];

    private static RespValue DescribeGroup(ConsumerGroup group) => MapOf(
    [
        ("name", Bulk(group.State.Name)), ("consumers", Integer(group.Consumers.Count)), ("pending", Integer(group.Pending.Count)),
        .. PositionOf(group),
    ]);

    private static RespValue ListConsumers(KeyState key, CommandArguments arguments)
    {
        var group = SubcommandGroupOf(OpenExisting(key), arguments);
        return ListOf(group.Consumers.ReadAll().Select(StreamConsumer.Decode), consumer => MapOf(
            ("name", Bulk(consumer.Name)), ("pending", Integer(group.PendingOf(consumer.Name).Count)),
            ("idle", Integer(Math.Max(0, key.Now - consumer.SeenAt))),
            ("inactive", Integer(consumer.ActiveAt < 0 ? -1 : Math.Max(0, key.Now - consumer.ActiveAt)))));
    }

    private static RespValue DescribeStream(KeyState key, CommandArguments arguments)
    {
        var stream = OpenExisting(key);
        var (state, root) = (stream.State, stream.Collection.Tree.Root);
        // Clients expect the two sizes of a radix tree. These describe the top of the B+ tree instead.
        var links = root.IsLeaf ? Math.Min(1, state.Length) : root.Count;
        (string, RespValue)[] common =
        [
            ("length", Integer(state.Length)), ("radix-tree-keys", Integer(links)), ("radix-tree-nodes", Integer(links + 1)),
            ("last-generated-id", ReplyOf(state.LastId)), ("max-deleted-entry-id", ReplyOf(state.HighestDeletedId)),
            ("entries-added", Integer(state.Added)), ("recorded-first-entry-id", ReplyOf(stream.FirstId)),
        ];
        if (arguments.Count == 3)
            return MapOf([.. common, ("groups", Integer(stream.Groups.Count)), ("first-entry", End(false)), ("last-entry", End(true))]);
        if (!arguments.Is(3, "full"u8) || !(arguments.Count == 4 || (arguments.Count == 6 && arguments.Is(4, "count"u8))))
            throw InvalidSubcommand(arguments);
        var count = (arguments.Count == 6 ? arguments.Integer(5) : -1) switch { < 0 => DefaultCount, 0 => long.MaxValue, var some => some };
        return MapOf(
        [
            .. common, ("entries", ReplyOf(stream.Range(default, StreamId.Maximum, count))),
            ("groups", ListOf(stream.ReadGroups(), group => DescribeInFull(group, count))),
        ]);

        RespValue End(bool isLast) => stream.Range(default, StreamId.Maximum, 1, isLast) is [var entry] ? ReplyOf(entry) : Null;
    }

    private static RespValue DescribeInFull(ConsumerGroup group, long count) => MapOf(
    [
        ("name", Bulk(group.State.Name)), .. PositionOf(group), ("pel-count", Integer(group.Pending.Count)),
        ("pending", ListOf(group.ReadPending(null, default, StreamId.Maximum, count), entry =>
            Array(ReplyOf(entry.Id), Bulk(entry.Consumer), Integer(entry.DeliveredAt), Integer(entry.Deliveries)))),
        ("consumers", ListOf(group.Consumers.ReadAll().Select(StreamConsumer.Decode), consumer => MapOf(
            ("name", Bulk(consumer.Name)), ("seen-time", Integer(consumer.SeenAt)), ("active-time", Integer(consumer.ActiveAt)),
            ("pel-count", Integer(group.PendingOf(consumer.Name).Count)),
            ("pending", ListOf(group.ReadPending(consumer.Name, default, StreamId.Maximum, count), entry =>
                Array(ReplyOf(entry.Id), Integer(entry.DeliveredAt), Integer(entry.Deliveries))))))),
    ]);
}
