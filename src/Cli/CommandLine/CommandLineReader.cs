using System.CommandLine;
using System.CommandLine.Invocation;

namespace AkkaKv.Cli;

/// <summary>
/// Parses the command line and rejects unknown commands and options. System.CommandLine alone would accept them as a key, value or file:
/// <c>put name --josn</c> would store "--josn".
/// </summary>
/// <remarks>
/// An argument looks like an option if one or two dashes are followed by a letter, so <c>-5</c>, <c>-</c>, <c>- milk</c> and
/// <c>-----BEGIN</c> are ordinary values. Any other value that starts with a dash must follow <c>--</c> or its option's <c>=</c>.
/// </remarks>
internal static class CommandLineReader
{
    private const string EndOfOptions = "--";

    /// <exception cref="CliException">The command line is invalid.</exception>
    public static ParseResult Read(RootCommand root, IReadOnlyList<string> args)
    {
        // "@file" is an ordinary value here, and not a response file.
        var configuration = new ParserConfiguration { ResponseFileTokenReplacer = null };
        // dotnet-suggest requests completions with the [suggest] directive.
        if (args.Count > 0 && args[0].StartsWith('[')) return root.Parse(args, configuration);

        var (command, path, words) = FindCommand(root, Translate(args));
        var parsed = root.Parse([.. path, .. Check(command, words)], configuration);
        return parsed.Action is ParseErrorAction ? throw UsageError.Of(parsed) : parsed;
    }

    /// <summary>Accepts <c>help</c> and <c>version</c> as commands, as many other programs do.</summary>
    private static IReadOnlyList<string> Translate(IReadOnlyList<string> args) => args.Count == 0 ? ["--help"] : args[0] switch
    {
        "help" => [.. args.Skip(1), "--help"],
        "version" => ["--version", .. args.Skip(1)],
        _ => args,
    };

    /// <summary>Resolves the subcommand. As with etcdctl, options may precede it.</summary>
    private static (Command Command, List<string> Path, List<string> Words) FindCommand(Command command, IReadOnlyList<string> args)
    {
        var (path, early, at) = (new List<string>(), new List<string>(), 0);
        while (command.Subcommands.Count > 0 && at < args.Count)
        {
            var word = args[at++];
            if (!word.StartsWith('-'))
            {
                command = Subcommand(word) ?? throw UsageError.UnknownCommand(command, word);
                path.Add(word);
                continue;
            }

            early.Add(word);
            var isAlone = !word.Contains('=', StringComparison.Ordinal);
            if (isAlone && at < args.Count && !args[at].StartsWith('-') && Subcommand(args[at]) is null) early.Add(args[at++]);
        }

        return (command, path, [.. early, .. args.Skip(at)]);

        Command? Subcommand(string word) => command.Subcommands.FirstOrDefault(candidate => candidate.Name == word);
    }

    /// <summary>Validates a command's arguments and rewrites them so that the parser cannot misinterpret them.</summary>
    private static List<string> Check(Command command, List<string> words)
    {
        var options = OptionsOf(command);
        var checkedWords = new List<string>();
        var arguments = 0;
        for (var at = 0; at < words.Count; at++)
        {
            var word = words[at];
            if (word == EndOfOptions) return [.. checkedWords, .. words.Skip(at)];
            if (!LooksLikeOption(word) && command.Arguments.ElementAtOrDefault(arguments++) is TrailingCommandArgument)
                return [.. checkedWords, EndOfOptions, .. words.Skip(at)];
            if (!LooksLikeOption(word) || HasAttachedValue(options, word))
            {
                checkedWords.Add(word);
                continue;
            }

            var name = NameOf(word);
            var option = options.GetValueOrDefault(name) ?? throw UsageError.UnknownOption(command, name, options.Keys);
            var isAlone = name == word;
            if (isAlone && option is Option<bool> { Arity.MaximumNumberOfValues: > 0 })
            {
                // Otherwise the parser would bind a VALUE of "true" or "false" to the preceding flag.
                checkedWords.Add($"{name}=true");
            }
            else if (isAlone && option.Arity.MinimumNumberOfValues > 0 && at + 1 < words.Count)
            {
                var value = words[++at];
                if (value == EndOfOptions || ResemblesOption(options, value)) throw UsageError.OptionForValue(name, value);
                checkedWords.AddRange(value.StartsWith('-') ? [$"{name}={value}"] : [name, value]);
            }
            else
            {
                checkedWords.Add(word);
            }
        }

        return checkedWords;
    }

    /// <summary>Indexes a command's options by name and alias.</summary>
    private static Dictionary<string, Option> OptionsOf(Command command) => command.Options
        .Concat(Ancestors(command).SelectMany(ancestor => ancestor.Options.Where(option => option.Recursive)))
        .SelectMany(option => option.Aliases.Append(option.Name).Distinct().Select(name => (name, option)))
        .ToDictionary(named => named.name, named => named.option, StringComparer.Ordinal);

    private static IEnumerable<Command> Ancestors(Command command)
    {
        while (command.Parents.OfType<Command>().FirstOrDefault() is { } parent)
            yield return command = parent;
    }

    private static string NameOf(string word) => word.Split('=', ':')[0];

    private static bool LooksLikeOption(string word) =>
        word.TrimStart('-') is [(>= 'a' and <= 'z') or (>= 'A' and <= 'Z') or '?', ..] name && word.Length - name.Length is 1 or 2;

    /// <summary>A token or context may happen to start with a dash, so only values that resemble an option are rejected.</summary>
    private static bool ResemblesOption(Dictionary<string, Option> options, string value) =>
        LooksLikeOption(value)
        && (value.StartsWith("--", StringComparison.Ordinal) || Typo.Nearest(NameOf(value), options.Keys) is not null);

    /// <summary>
    /// True for a short option with an attached value, such as <c>-w2</c>. <c>-server</c> is a misspelled <c>--server</c>, and must not
    /// send a request to a host named "erver".
    /// </summary>
    private static bool HasAttachedValue(Dictionary<string, Option> options, string word) =>
        word is ['-', not '-', _, ..] && options.ContainsKey(word[..2])
        && !options.Keys.Any(name => name.Length > 4 && name[2..] != word[2..] && Typo.IsTypo(word, name));
}
