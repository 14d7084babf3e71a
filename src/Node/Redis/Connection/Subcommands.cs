namespace AkkaKv.Node;

/// <summary>The subcommands of one command, such as <c>CLIENT ID</c>. Checks their arity, and provides <c>HELP</c>.</summary>
/// <param name="command">The command's name in uppercase.</param>
/// <param name="subcommands">The supported subcommands.</param>
internal sealed class Subcommands(string command, params Subcommand[] subcommands)
{
    /// <summary>The subcommands of Redis that are not supported, in lowercase.</summary>
    public IReadOnlyList<string> Unsupported { get; init; } = [];

    /// <summary>A sentence that the error for an unsupported subcommand ends with.</summary>
    public string Advice { get; init; } = $"Try {command} HELP.";

    public RespValue Run(RedisSession session, CommandArguments arguments)
    {
        var name = arguments.Excerpt(1).ToLowerInvariant();
        if (name == "help") return arguments.Count == 2 ? Help() : WrongArity(name);
        if (Array.Find(subcommands, subcommand => subcommand.Name == name) is { } found)
        {
            var fits = found.Arity < 0 ? arguments.Count >= -found.Arity : arguments.Count == found.Arity;
            return fits ? found.Run(session, arguments) : WrongArity(name);
        }

        return Unsupported.Contains(name)
            ? RespValue.Unsupported($"ERR The command '{command.ToLowerInvariant()}|{name}' is not supported. {Advice}")
            : RespValue.Error($"ERR unknown subcommand '{arguments.Excerpt(1)}'. Try {command} HELP.");
    }

    private RespValue WrongArity(string name) => RedisErrors.WrongArity($"{command.ToLowerInvariant()}|{name}");

    private RespValue Help() => RespValue.Array(
    [
        RespValue.Status($"{command} supports these subcommands:"),
        .. subcommands.SelectMany(subcommand => new[]
        {
            RespValue.Status($"{subcommand.Name.ToUpperInvariant()} {subcommand.Usage}".TrimEnd()),
            RespValue.Status($"    {subcommand.Summary}"),
        }),
    ]);
}

/// <param name="Name">The name in lowercase.</param>
/// <param name="Arity">The number of arguments, including both names. A negative number is a minimum.</param>
/// <param name="Usage">The arguments, for <c>HELP</c>.</param>
/// <param name="Summary">One sentence for <c>HELP</c>.</param>
/// <param name="Run">Runs the subcommand.</param>
internal sealed record Subcommand(
    string Name, int Arity, string Usage, string Summary, Func<RedisSession, CommandArguments, RespValue> Run);
