using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using CliCommand = System.CommandLine.Command;

namespace AkkaKv.Cli.Tests;

/// <summary>Renders the command definitions as Markdown. Each argument and option is described once, however many commands have it.</summary>
internal sealed partial class CliReference
{
    private const string Timeout = "--timeout";

    /// <summary>An argument with a description up to this length, such as "The member's name", explains itself.</summary>
    private const int ObviousLength = 20;

    private readonly StringBuilder _page = new();

    /// <summary>The heading under which each argument or option has been described.</summary>
    private readonly Dictionary<Parameter, string> _described = [];
    private readonly List<Parameter> _common;

    private CliReference(RootCommand root) => _common = [.. ParametersOf(root.Subcommands.Single(command => command.Name == "status"))];

    public static string Of(RootCommand root)
    {
        var reference = new CliReference(root);
        reference.AddCommonOptions();
        reference.AddExitCodes();
        foreach (var section in HelpSections.Of(root))
        {
            reference.AddBlock($"## {section.Title}");
            foreach (var command in section.All) reference.AddCommand(command);
        }

        return reference._page.ToString();
    }

    private void AddCommonOptions()
    {
        const string TimeoutMeaning = "The time limit; each command's --help shows its scope and default";
        AddBlock("## Common options");
        AddBlock("Every command that contacts a cluster accepts these options:");
        AddList(_common.Select(option => option.Name == Timeout ? option with { Description = TimeoutMeaning } : option).Select(Describe));
    }

    private void AddExitCodes()
    {
        var rows = Enum.GetValues<ExitCode>().Select(code => $"| {(int)code} | {Markdown(ExitCodes.Meaning(code)).Replace("|", @"\|", StringComparison.Ordinal)} |");
        AddBlock("## Exit codes");
        AddBlock(string.Join('\n', ["| Code | Meaning |", "| --- | --- |", .. rows]));
    }

    private void AddCommand(CliCommand command)
    {
        AddBlock($"### {command.Name}");
        AddBlock(command.Arguments.Count == 0 ? Describe(command) : $"`{Usage(command)}`: {Describe(command)}");
        AddList(DescribeParameters(command, command.Name));
        // The descriptions of the shells are commands.
        if (command.Name == "completion") AddList(command.Subcommands.Select(shell => $"{shell.Name}: `{shell.Description}`"));
        else foreach (var section in HelpSections.Of(command)) AddSubcommands(section, command.Name);
    }

    private void AddSubcommands(HelpSection section, string heading)
    {
        if (section.Title.Length > 0) AddBlock($"{section.Title}:");
        AddList(section.All.Select(command => $"**`{Usage(command)}`**: {Describe(command)}"
            + string.Concat(DescribeParameters(command, heading).Select(item => $"\n  * {item}"))));
    }

    /// <summary>Describes the new parameters of a command, and refers to the headings under which the others were described.</summary>
    private List<string> DescribeParameters(CliCommand command, string heading)
    {
        var parameters = ParametersOf(command).Where(parameter => parameter.Name[0] == '-' || parameter.Description.Length > ObviousLength).ToList();
        if (parameters.Contains(_common[0])) parameters.RemoveAll(parameter => parameter.Name == Timeout || _common.Contains(parameter));
        var repeated = parameters.Where(_described.ContainsKey).ToList();
        var references = repeated.GroupBy(parameter => _described[parameter], parameter => $"`{parameter.Name}`")
            .Select(names => $"{string.Join(", ", names)}: as {(names.Key == heading ? "above" : $"for [{names.Key}](#{names.Key})")}");
        List<string> items = [.. parameters.Except(repeated).Select(Describe), .. references];
        foreach (var parameter in parameters) _described.TryAdd(parameter, heading);
        return items;
    }

    private void AddList(IEnumerable<string> items)
    {
        if (string.Join('\n', items.Select(item => $"* {item}")) is { Length: > 0 } list) AddBlock(list);
    }

    private void AddBlock(string text) => _page.Append(text).Append("\n\n");

    private static IEnumerable<Parameter> ParametersOf(CliCommand command) =>
    [
        .. command.Arguments.Where(argument => !argument.Hidden).Select(Parameter.Of),
        .. command.Options.Where(option => !option.Hidden).Select(Parameter.Of),
    ];

    private static string Describe(Parameter parameter) => $"`{parameter.Usage}`: {Markdown(parameter.Description)}";

    private static string Describe(CliCommand command) => Markdown(command.Description!).Replace('\n', ' ');

    private static string Usage(CliCommand command) =>
        string.Join(' ', command.Arguments.Select(Usage).Prepend(UsageError.PathOf(command)["akkakv ".Length..]));

    private static string Usage(Argument argument)
    {
        var usage = argument.Name.ToUpperInvariant() + (argument.Arity.MaximumNumberOfValues > 1 ? "..." : "");
        return argument.Arity.MinimumNumberOfValues == 0 ? $"[{usage}]" : usage;
    }

    /// <summary>Formats options and environment variables as code, and escapes markup. Existing code spans are kept.</summary>
    private static string Markdown(string text) => Token().Replace(text, token =>
        token.Groups["code"].Success ? $"`{token.Value}`" : token.Groups["markup"].Success ? $@"\{token.Value}" : token.Value);

    [GeneratedRegex(@"`[^`]*`|(?<code>(?<![\w-])--[a-z0-9-]*\*?|\$[A-Z_]+)|(?<markup>[*<$\\])")]
    private static partial Regex Token();

    /// <summary>An argument or an option.</summary>
    private sealed record Parameter(string Name, string Usage, string Description)
    {
        public static Parameter Of(Argument argument)
        {
            var name = argument.Name.ToUpperInvariant();
            return new(name, name, argument.Description + Default(argument.HasDefaultValue ? argument.GetDefaultValue() : null));
        }

        public static Parameter Of(Option option)
        {
            var names = string.Join(", ", option.Aliases.Append(option.Name).Distinct().OrderBy(name => name.Length));
            var usage = option.Arity.MinimumNumberOfValues == 0 ? names : $"{names} {option.HelpName ?? "VALUE"}";
            return new(option.Name, usage, option.Description + Default(option.HasDefaultValue ? option.GetDefaultValue() : null));
        }

        private static string Default(object? value) =>
            value is null or false or Array ? "" : string.Create(CultureInfo.InvariantCulture, $" [default: {value}]");
    }
}
