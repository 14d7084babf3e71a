using System.CommandLine;
using System.CommandLine.Help;

namespace AkkaKv.Cli;

/// <summary>
/// Prints help. A command group gets an overview, arranged by task, with the first sentence of each common command's description.
/// Other commands get System.CommandLine's page, wrapped to a readable width even when piped.
/// </summary>
internal static class HelpPages
{
    private const string ExitCodesTopic = "exit-codes";
    private const string AllTopic = "all";

    private const int OverviewWidth = 80;
    private const int MinimumWidth = 40;
    private const int MaximumWidth = 100;

    public static void Write(ParseResult parsed, HelpAction help, Terminal terminal)
    {
        var command = parsed.CommandResult.Command;
        if (command.Name == ExitCodesTopic) terminal.WriteLine(ExitCodes.Help);
        else if (command.Name == AllTopic) WriteAll(parsed.RootCommandResult.Command, terminal);
        else if (command.Subcommands.Count > 0) WriteOverview(command, terminal);
        else WriteDetails(parsed, help, terminal);
    }

    /// <summary>The hidden command behind <c>akkakv help exit-codes</c>.</summary>
    public static Command CreateExitCodesTopic() => new(ExitCodesTopic) { Hidden = true, Action = new HelpAction() };

    /// <summary>The hidden command behind <c>akkakv help all</c>.</summary>
    public static Command CreateAllTopic() => new(AllTopic) { Hidden = true, Action = new HelpAction() };

    private static void WriteDetails(ParseResult parsed, HelpAction help, Terminal terminal)
    {
        // Without a HelpName, the library lists every completion as the placeholder. Some completions even query the cluster.
        foreach (var argument in parsed.CommandResult.Command.Arguments) argument.HelpName ??= argument.Name;
        using var page = new StringWriter();
        parsed.InvocationConfiguration.Output = page;
        help.MaxWidth = Math.Clamp(terminal.OutputWidth, MinimumWidth, MaximumWidth);
        help.Invoke(parsed);
        foreach (var line in page.ToString().TrimEnd().Split('\n')) terminal.WriteLine(line.TrimEnd());
    }

    private static void WriteOverview(Command group, Terminal terminal)
    {
        var path = UsageError.PathOf(group);
        var sections = HelpSections.Of(group);
        var width = sections.SelectMany(section => section.Common).Max(command => Synopsis(command).Length);
        var version = group is RootCommand ? ", or akkakv --version" : "";
        terminal.WriteLine($"{Summary(group)}.\nUsage: {path} <command> [options]{version}");
        foreach (var section in sections)
        {
            terminal.WriteLine(section.Title.Length == 0 ? "" : $"\n{section.Title}:");
            foreach (var command in section.Common) terminal.WriteLine($"  {Synopsis(command).PadRight(width)}  {Summary(command)}");
            foreach (var line in NameLines(section.Others)) terminal.WriteLine(line);
        }

        terminal.WriteLine(group is RootCommand
            ? $"\nSee `akkakv <command> --help`, `akkakv help {AllTopic}` and `akkakv help {ExitCodesTopic}`."
            : $"\nRun `{path} <command> --help` for details and options.");
    }

    /// <summary>Lists commands by name, in as few lines as possible.</summary>
    private static IEnumerable<string> NameLines(IReadOnlyList<Command> commands)
    {
        const string Label = "  Also:";
        var line = Label;
        foreach (var command in commands)
        {
            var word = command == commands[^1] ? $" {command.Name}" : $" {command.Name},";
            if (line.Length + word.Length > OverviewWidth)
            {
                yield return line;
                line = new string(' ', Label.Length);
            }

            line += word;
        }

        if (commands.Count > 0) yield return line;
    }

    private static void WriteAll(Command root, Terminal terminal)
    {
        var commands = WithSubcommands(root).Skip(1).ToList();
        var width = commands.Max(command => UsageError.PathOf(command).Length);
        foreach (var command in commands) terminal.WriteLine($"{UsageError.PathOf(command).PadRight(width)}  {Summary(command)}");

        static IEnumerable<Command> WithSubcommands(Command command) =>
            HelpSections.Of(command).SelectMany(section => section.All).SelectMany(WithSubcommands).Prepend(command);
    }

    private static string Synopsis(Command command) =>
        command.Name + string.Concat(command.Arguments.Select(argument => $" <{argument.Name}>"));

    private static string Summary(Command command) =>
        (command.Description ?? "").Split([". ", "\n"], StringSplitOptions.None)[0].TrimEnd('.');
}
