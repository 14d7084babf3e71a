using System.CommandLine;
using System.CommandLine.Parsing;

namespace AkkaKv.Cli;

/// <summary>Usage errors: the invalid argument, the likely correction, and where to find help.</summary>
internal static class UsageError
{
    private const int ShownLength = 60;

    public static CliException UnknownCommand(Command group, string typed)
    {
        if ((CommandSuggestions.CommandFor(group is RootCommand ? "" : group.Name, typed) ?? InAGroup(group, typed)) is { } suggestion)
            return Unknown(CommandIn(suggestion), $"Use `akkakv {suggestion}`.");
        return Typo.Nearest(typed, group.Subcommands.Where(command => !command.Hidden).Select(command => command.Name)) is { } near
            ? Unknown(near, $"Run `{PathOf(group)} {near} --help` for usage.")
            : CliException.Usage($"Unknown command {Shown(typed)}.", $"Run `{PathOf(group)} --help` to list the commands.");

        CliException Unknown(string meant, string nextStep) =>
            CliException.Usage($"Unknown command {Shown(typed)}; did you mean {meant}?", nextStep);
    }

    /// <param name="command">The command that was typed.</param>
    /// <param name="typed">The word that looks like an option.</param>
    /// <param name="known">The names of the command's options.</param>
    public static CliException UnknownOption(Command command, string typed, IEnumerable<string> known)
    {
        var names = known.Where(name => name.StartsWith("--", StringComparison.Ordinal)).ToList();
        var meant = Typo.Nearest(typed, names)
            ?? (CommandSuggestions.OptionFor(typed) is { } suggestion && names.Contains(suggestion) ? suggestion : null);
        var nextStep = command.Subcommands.Count > 0 ? $"Specify a command. Run `{PathOf(command)} --help` to list the commands."
            : meant is null && command.Arguments.Count > 0 ? "Put values that start with a dash after `--`."
            : $"Run `{PathOf(command)} --help` to list the options.";
        var owner = command is RootCommand ? "" : " of " + NameOf(command);
        return CliException.Usage($"{Shown(typed)} is not an option{owner}{(meant is null ? "." : $"; did you mean {meant}?")}", nextStep);
    }

    /// <summary>An option appears where another option's value was expected.</summary>
    public static CliException OptionForValue(string option, string typed) => CliException.Usage(
        $"{option} needs a value, but {Shown(typed)} looks like an option.", $"If it is the value, write {option}={Shown(typed)}");

    /// <summary>Reports the parser's errors.</summary>
    public static CliException Of(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        var nextStep = $"Run `{PathOf(command)} --help` for usage.";
        if (parsed.UnmatchedTokens is [var surplus, ..])
        {
            var quotes = command.Arguments.Count > 0 ? "Quote values that contain spaces. " : "";
            return CliException.Usage($"Unexpected argument for {NameOf(command)}: {Shown(surplus)}.", quotes + nextStep);
        }

        // Some parser messages span several lines.
        var words = parsed.Errors.Select(error => Missing(error) ?? error.Message).Distinct()
            .SelectMany(message => message.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
        return CliException.Usage(string.Join(' ', words), nextStep);
    }

    /// <summary>A command as the user types it.</summary>
    public static string PathOf(Command command) => command is RootCommand ? "akkakv" : "akkakv " + NameOf(command);

    /// <summary>The command path without the program name.</summary>
    private static string NameOf(Command command) =>
        command.Parents.OfType<Command>().FirstOrDefault() is { } parent and not RootCommand
            ? $"{NameOf(parent)} {command.Name}"
            : command.Name;

    /// <summary>A command that exists one level deeper, such as <c>cluster join</c> for <c>join</c>.</summary>
    private static string? InAGroup(Command group, string typed) => group.Subcommands
        .Where(command => command.Subcommands.Any(inner => inner.Name == typed))
        .Select(command => $"{command.Name} {typed}")
        .FirstOrDefault();

    /// <summary>Extracts the command from a usage line by dropping its options and uppercase placeholders.</summary>
    private static string CommandIn(string usage) => string.Join(' ', usage.Split(' ').TakeWhile(word => char.IsAsciiLetterLower(word[0])));

    /// <summary>Describes a missing command, argument or value. Returns null for other errors.</summary>
    private static string? Missing(ParseError error) => error.SymbolResult switch
    {
        CommandResult { Command.Subcommands.Count: > 0 } group => $"{NameOf(group.Command)} needs a command.",
        ArgumentResult { Tokens.Count: 0, Parent: CommandResult command } argument =>
            $"{NameOf(command.Command)} needs {argument.Argument.Name.ToUpperInvariant()}.",
        ArgumentResult { Tokens.Count: 0, Parent: OptionResult option } => $"{TypedNameOf(option)} needs a value.",
        OptionResult { Option: { Required: true } needed, Implicit: true, Parent: CommandResult command } =>
            $"{NameOf(command.Command)} needs {needed.Name} {needed.HelpName}.",
        OptionResult { Tokens.Count: 0, Implicit: false } option => $"{TypedNameOf(option)} needs a value.",
        _ => null,
    };

    private static string TypedNameOf(OptionResult option) => option.IdentifierToken?.Value ?? option.Option.Name;

    private static string Shown(string word) => ArgumentSecrets.Mask(word) switch
    {
        "" => "''",
        { Length: > ShownLength } masked => masked[..ShownLength] + "...",
        var masked => masked,
    };
}
