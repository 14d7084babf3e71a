using System.Text;

namespace AkkaKv.Node;

/// <summary><c>COMMAND</c>: describes the commands in the <see cref="CommandTable"/>.</summary>
internal static class CommandCommand
{
    /// <summary>Bounds the size of a reply, because a name may be repeated.</summary>
    private const int NameLimit = 1000;

    private const int PatternLimit = 256;

    private static readonly Subcommands _subcommands = new(
        "COMMAND",
        new("count", 2, "", "Returns the number of commands.", (_, _) => RespValue.Integer(CommandTable.All.Count)),
        new("list", -2, "[FILTERBY PATTERN <pattern>]", "Returns the names of the commands.", List),
        new("info", -2, "[<name> ...]", "Returns the arity, flags and key positions of commands.", (_, arguments) => Info(arguments)),
        new("docs", -2, "[<name> ...]", "Returns a summary of commands.", Docs),
        new("getkeys", -3, "<command> [<argument> ...]", "Returns the keys of a command.", GetKeys))
    {
        Unsupported = ["getkeysandflags"],
    };

    public static RespValue Run(RedisSession session, CommandArguments arguments) =>
        arguments.Count == 1 ? Info(arguments)
        : arguments.Count > NameLimit && !arguments.Is(1, "getkeys"u8) ? RespValue.Error($"ERR Name at most {NameLimit} commands.")
        : _subcommands.Run(session, arguments);

    private static RespValue List(RedisSession session, CommandArguments arguments)
    {
        var names = CommandTable.All.Select(command => Encoding.ASCII.GetBytes(command.Name));
        if (arguments.Count > 2)
        {
            if (arguments.Count != 5 || !arguments.Is(2, "filterby"u8) || arguments[4].Length > PatternLimit) return RedisErrors.Syntax;
            if (!arguments.Is(3, "pattern"u8)) return RespValue.Error("ERR Only FILTERBY PATTERN is supported.");
            names = names.Where(name => Glob.IsMatch(arguments[4].Span, name, ignoreCase: true));
        }

        return RespValue.Array([.. names.Select(name => RespValue.Bulk(name))]);
    }

    private static RespValue Info(CommandArguments arguments) =>
        RespValue.Array([.. Named(arguments).Select(command => command is null ? RespValue.Null : Describe(command))]);

    private static RespValue Docs(RedisSession session, CommandArguments arguments) => RespValue.Map(
    [
        .. Named(arguments).OfType<RedisCommand>().SelectMany(command => new[]
        {
            RespValue.Bulk(command.Name),
            RespValue.Map(
                RespValue.Bulk("summary"), RespValue.Bulk("See the Redis documentation, and AkkaKv's Redis guide for differences."),
                RespValue.Bulk("group"), RespValue.Bulk(ConnectionCommands.All.Contains(command) ? "connection" : "generic")),
        }),
    ]);

    private static RespValue GetKeys(RedisSession session, CommandArguments arguments)
    {
        const int Name = 2;
        var count = arguments.Count - Name;
        if (CommandTable.Find(arguments[Name].Span) is not { } command) return RespValue.Error("ERR Invalid command specified");
        var (keys, inner) = (command.Keys, new CommandArguments([.. arguments.From(Name)]));
        if (keys.First == 0 && !keys.AreMovable) return RespValue.Error("ERR The command has no key arguments");
        if (!command.AcceptsCount(count) || keys.First >= count)
            return RespValue.Error("ERR Invalid number of arguments specified for command");
        if (keys.CountAt > 0 && keys.CountIn(inner) is null) return RespValue.Error("ERR Invalid arguments specified for command");
        return RespValue.Array([.. keys.IndexesIn(inner).Select(index => RespValue.Bulk(inner[index]))]);
    }

    /// <summary>The commands that the arguments name, with null for an unknown one; all commands if none is named.</summary>
    private static IEnumerable<RedisCommand?> Named(CommandArguments arguments) => arguments.Count <= 2
        ? CommandTable.All
        : Enumerable.Range(2, arguments.Count - 2).Select(index => CommandTable.Find(arguments[index].Span));

    /// <summary>The last four elements are the ACL categories, tips, key specifications and subcommands, which are optional.</summary>
    private static RespValue Describe(RedisCommand command) => RespValue.Array(
        RespValue.Bulk(command.Name), RespValue.Integer(command.Arity), RespValue.Set([.. FlagsOf(command).Select(RespValue.Status)]),
        RespValue.Integer(command.Keys.First), RespValue.Integer(command.Keys.Last), RespValue.Integer(command.Keys.Step),
        RespValue.Set(), RespValue.Set(), RespValue.Set(), RespValue.Set());

    private static IEnumerable<string> FlagsOf(RedisCommand command)
    {
        if (command.Traits.HasFlag(CommandTraits.Write)) yield return "write";
        else if (command.Keys.First > 0) yield return "readonly";
        if (command.Traits.HasFlag(CommandTraits.WhileLoading)) yield return "loading";
        if (command.Traits.HasFlag(CommandTraits.BeforeLogin)) yield return "no_auth";
        if (command is MultiKeyCommand { Blocking: not null }) yield return "blocking";
        if (command.Keys.AreMovable) yield return "movablekeys";
    }
}
