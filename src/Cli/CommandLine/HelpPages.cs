using System.CommandLine;
using System.CommandLine.Help;

namespace AkkaKv.Cli;

/// <summary>
/// Prints help. A command group gets an overview with one line per command: the first sentence of that command's description.
/// Other commands get System.CommandLine's page, wrapped to a readable width even when piped.
/// </summary>
internal static class HelpPages
{
    private const string ExitCodesTopic = "exit-codes";

    private const int MinimumWidth = 40;
    private const int MaximumWidth = 100;

    public static void Write(ParseResult parsed, HelpAction help, Terminal terminal)
    {
        var command = parsed.CommandResult.Command;
        if (command.Name == ExitCodesTopic) terminal.WriteLine(ExitCodes.Help);
        else if (command.Subcommands.Count > 0) WriteOverview(command, terminal);
        else WriteDetails(parsed, help, terminal);
    }

    /// <summary>The hidden command behind <c>akkakv help exit-codes</c>.</summary>
    public static Command CreateExitCodesTopic() => new(ExitCodesTopic) { Hidden = true, Action = new HelpAction() };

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
        var commands = group.Subcommands.Where(command => !command.Hidden).ToList();
        var width = commands.Max(command => Synopsis(command).Length);
        terminal.WriteLine($"{group.Description}\nUsage: {path} <command> [options]");
        foreach (var command in commands) terminal.WriteLine($"  {Synopsis(command).PadRight(width)}  {Summary(command)}");
        terminal.WriteLine(group is RootCommand
            ? $"\nSee `akkakv <command> --help`, `akkakv help {ExitCodesTopic}` and `akkakv --version`."
            : $"\nRun `{path} <command> --help` for details and options.");
    }

    private static string Synopsis(Command command) =>
        command.Name + string.Concat(command.Arguments.Select(argument => $" <{argument.Name}>"));

    private static string Summary(Command command) =>
        (command.Description ?? "").Split([". ", "\n"], StringSplitOptions.None)[0].TrimEnd('.');
}
