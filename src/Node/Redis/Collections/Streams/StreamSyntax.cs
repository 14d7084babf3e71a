namespace AkkaKv.Node;

/// <summary>The arguments and replies that the commands on streams share.</summary>
internal static class StreamSyntax
{
    public static StreamTree Open(KeyState key) => new(key.Open(CollectionType.Stream));

    public static RespValue ReplyOf(StreamId id) => RespValue.Bulk(id.ToString());

    public static RespValue ReplyOf(StreamEntry entry) =>
        RespValue.Array(ReplyOf(entry.Id), RespValue.Array(CollectionCommand.Bulks(entry.Fields)));

    public static RespValue ReplyOf(IEnumerable<StreamEntry> entries) => RespValue.Array([.. entries.Select(ReplyOf)]);

    public static StreamId Id(ReadOnlyMemory<byte> text) => Id(text, missingSequence: 0);

    /// <summary>Also accepts <c>-</c> and <c>+</c> for the lowest and the highest ID.</summary>
    public static StreamId IdOrExtreme(ReadOnlyMemory<byte> text, ulong missingSequence = 0) =>
        text.Span is [(byte)'-'] ? default : text.Span is [(byte)'+'] ? StreamId.Maximum : Id(text, missingSequence);

    /// <summary>The first or last ID of a range. A parenthesis excludes the ID that follows it.</summary>
    public static StreamId Bound(ReadOnlyMemory<byte> text, bool isUpper)
    {
        var missingSequence = isUpper ? ulong.MaxValue : 0;
        if (text.Span is not [(byte)'(', _, ..]) return IdOrExtreme(text, missingSequence);
        var id = Id(text[1..], missingSequence);
        return id == (isUpper ? default : StreamId.Maximum)
            ? throw new CommandException($"ERR invalid {(isUpper ? "end" : "start")} ID for the interval")
            : new StreamId(isUpper ? id.Value - 1 : id.Value + 1);
    }

    /// <summary>The group whose name follows the key at index 1.</summary>
    public static ConsumerGroup GroupOf(StreamTree stream, CommandArguments arguments) => stream.FindGroup(arguments[2])
        ?? throw new CommandException($"NOGROUP No such key '{arguments.Excerpt(1)}' or consumer group '{arguments.Excerpt(2)}'");

    /// <summary>The group whose name follows a subcommand and its key.</summary>
    public static ConsumerGroup SubcommandGroupOf(StreamTree stream, CommandArguments arguments) => stream.FindGroup(arguments[3])
        ?? throw new CommandException($"NOGROUP No such consumer group '{arguments.Excerpt(3)}' for key name '{arguments.Excerpt(2)}'");

    /// <summary>A command whose key follows a subcommand.</summary>
    public static MultiKeyCommand Container(
        string name, CommandTraits traits,
        params (string Name, int Arity, string Usage, string Summary, Func<KeyState, CommandArguments, RespValue> Apply)[] all)
    {
        var checks = new Subcommands(
            name.ToUpperInvariant(),
            [.. all.Select(one => new Subcommand(one.Name, one.Arity, one.Usage, one.Summary, (_, _) => default))]);
        var command = CollectionCommand.OnKeys(name, -2, traits, new KeyPositions(2, 2), (keys, arguments) =>
            checks.Run(keys.Session, arguments) is { Kind: not RespKind.Null } reply
                ? reply
                : Array.Find(all, one => one.Name == arguments.Word(1)).Apply(keys.Read(arguments[2]), arguments));
        return command with { Subcommands = checks };
    }

    public static CommandException InvalidSubcommand(CommandArguments arguments) => new(
        $"ERR unknown subcommand or wrong number of arguments for '{arguments.Excerpt(1)}'. "
        + $"Try {arguments.Excerpt(0).ToUpperInvariant()} HELP.");

    private static StreamId Id(ReadOnlyMemory<byte> text, ulong missingSequence) => StreamId.Parse(text.Span, missingSequence)
        ?? throw new CommandException("ERR Invalid stream ID specified as stream command argument");
}
