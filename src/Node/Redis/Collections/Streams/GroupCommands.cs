using static AkkaKv.Node.StreamSyntax;

namespace AkkaKv.Node;

/// <summary><c>XGROUP</c>.</summary>
internal static class GroupCommands
{
    public static RedisCommand Definition { get; } = Container(
        "xgroup", CommandTraits.Write,
        ("create", -5, "<key> <group> <id|$> [MKSTREAM] [ENTRIESREAD <count>]", "Creates a consumer group.", Create),
        ("setid", -5, "<key> <group> <id|$> [ENTRIESREAD <count>]", "Moves a group to another entry.", SetId),
        ("destroy", 4, "<key> <group>", "Deletes a group.", Destroy),
        ("createconsumer", 5, "<key> <group> <consumer>", "Creates a consumer.", CreateConsumer),
        ("delconsumer", 5, "<key> <group> <consumer>", "Deletes a consumer and its pending entries.", DeleteConsumer));

    private static StreamTree OpenExisting(KeyState key) => key.Exists ? Open(key) : throw new CommandException(
        "ERR The XGROUP subcommand requires the key to exist. "
        + "Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.");

    private static (bool CreatesStream, long EntriesRead) ParseOptions(CommandArguments arguments, bool isCreate)
    {
        var (createsStream, read) = (false, ConsumerGroup.Unknown);
        for (var i = 5; i < arguments.Count; i++)
        {
            if (isCreate && arguments.Is(i, "mkstream"u8)) createsStream = true;
            else if (arguments.Is(i, "entriesread"u8) && i + 1 < arguments.Count) read = arguments.Integer(++i);
            else throw InvalidSubcommand(arguments);
            if (read < ConsumerGroup.Unknown) throw new CommandException("ERR value for ENTRIESREAD must be positive or -1");
        }

        return (createsStream, read);
    }

    private static RespValue Create(KeyState key, CommandArguments arguments)
    {
        var (createsStream, read) = ParseOptions(arguments, isCreate: true);
        var stream = createsStream ? Open(key) : OpenExisting(key);
        if (arguments.Count > 8) throw InvalidSubcommand(arguments);
        var id = arguments.Is(4, "$"u8) ? stream.State.LastId : Id(arguments[4]);
        if (stream.FindGroup(arguments[3]) is not null) return RespValue.Error("BUSYGROUP Consumer Group name already exists");
        stream.SetGroup(new GroupState(arguments[3], id, read));
        return key.Save(stream.Collection, RespValue.Ok);
    }

    private static RespValue SetId(KeyState key, CommandArguments arguments)
    {
        var (read, stream) = (ParseOptions(arguments, isCreate: false).EntriesRead, OpenExisting(key));
        var group = SubcommandGroupOf(stream, arguments);
        if (arguments.Count > 7) throw InvalidSubcommand(arguments);
        group.State = new GroupState(arguments[3], arguments.Is(4, "$"u8) ? stream.State.LastId : IdOrExtreme(arguments[4]), read);
        return key.Save(stream.Collection, RespValue.Ok);
    }

    private static RespValue Destroy(KeyState key, CommandArguments arguments)
    {
        var stream = OpenExisting(key);
        var group = stream.FindGroup(arguments[3]);
        group?.Destroy();
        return key.Save(stream.Collection, RespValue.Integer(group is null ? 0 : 1));
    }

    private static RespValue CreateConsumer(KeyState key, CommandArguments arguments)
    {
        var stream = OpenExisting(key);
        var group = SubcommandGroupOf(stream, arguments);
        if (group.FindConsumer(arguments[4]) is not null) return RespValue.Integer(0);
        group.Touch(arguments[4], key.Now, isActive: false);
        return key.Save(stream.Collection, RespValue.Integer(1));
    }

    private static RespValue DeleteConsumer(KeyState key, CommandArguments arguments)
    {
        var stream = OpenExisting(key);
        return key.Save(stream.Collection, RespValue.Integer(SubcommandGroupOf(stream, arguments).DeleteConsumer(arguments[4])));
    }
}
