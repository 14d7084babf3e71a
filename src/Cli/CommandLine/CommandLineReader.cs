using System.CommandLine;
using System.CommandLine.Invocation;

namespace AkkaKv.Cli;

/// <summary>
/// Reads the command line, and refuses each word that should be a command or an option and is none. The parser of System.CommandLine would take such
/// a word for a key, a value or a file: <c>put name --josn</c> would write "--josn".
/// </summary>
/// <remarks>
/// A word looks like an option if a letter follows its dashes. So <c>-5</c>, <c>-</c>, <c>- milk</c> and <c>-----BEGIN</c> are values as they stand.
/// Any other value that begins with a dash goes behind <c>--</c>, or behind the <c>=</c> of its option.
/// </remarks>
internal static class CommandLineReader
{
    private const string EndOfOptions = "--";

    /// <exception cref="CliException">The command line is wrong.</exception>
    public static ParseResult Read(RootCommand root, IReadOnlyList<string> args)
    {
        // "@file" is an ordinary value here, and not a response file.
        var configuration = new ParserConfiguration { ResponseFileTokenReplacer = null };
        // The tool dotnet-suggest asks for completions with the directive [suggest].
        if (args.Count > 0 && args[0].StartsWith('[')) return root.Parse(args, configuration);

        var (command, path, words) = FindCommand(root, Translate(args));
        var parsed = root.Parse([.. path, .. Check(command, words)], configuration);
        return parsed.Action is ParseErrorAction ? throw UsageError.Of(parsed) : parsed;
    }

    /// <summary><c>help</c> and <c>version</c> are commands in other programs.</summary>
    private static IReadOnlyList<string> Translate(IReadOnlyList<string> args) => args.Count == 0 ? ["--help"] : args[0] switch
    {
        "help" => [.. args.Skip(1), "--help"],
        "version" => ["--version", .. args.Skip(1)],
        _ => args,
    };

    /// <summary>Follows the subcommands. Options may also stand before them, as with etcdctl.</summary>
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

    /// <summary>Checks the words behind a command, and returns them in a form that the parser cannot take for anything else.</summary>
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
            if (!LooksLikeOption(word) || IsGlued(options, word))
            {
                checkedWords.Add(word);
                continue;
            }

            var name = NameOf(word);
            var option = options.GetValueOrDefault(name) ?? throw UsageError.UnknownOption(command, name, options.Keys);
            var isAlone = name == word;
            if (isAlone && option is Option<bool> { Arity.MaximumNumberOfValues: > 0 })
            {
                // The parser would take a VALUE that is "true" or "false" for the value of the option before it.
                checkedWords.Add($"{name}=true");
            }
            else if (isAlone && option.Arity.MinimumNumberOfValues > 0 && at + 1 < words.Count)
            {
                var value = words[++at];
                if (value == EndOfOptions || IsRatherAnOption(options, value)) throw UsageError.OptionForValue(name, value);
                checkedWords.AddRange(value.StartsWith('-') ? [$"{name}={value}"] : [name, value]);
            }
            else
            {
                checkedWords.Add(word);
            }
        }

        return checkedWords;
    }

    /// <summary>The options of a command by all their names.</summary>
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

    /// <summary>A token or context may begin with a dash by chance, so only what resembles an option is refused.</summary>
    private static bool IsRatherAnOption(Dictionary<string, Option> options, string value) =>
        LooksLikeOption(value) && (value.StartsWith("--", StringComparison.Ordinal) || Typo.Nearest(NameOf(value), options.Keys) is not null);

    /// <summary>
    /// True for a short option with its value in the same word, as in <c>-w2</c>. <c>-server</c> is rather a misspelt <c>--server</c>, and must not
    /// become a request to a machine called "erver".
    /// </summary>
    private static bool IsGlued(Dictionary<string, Option> options, string word) =>
        word is ['-', not '-', _, ..] && options.ContainsKey(word[..2])
        && !options.Keys.Any(name => name.Length > 4 && name[2..] != word[2..] && Typo.IsSlip(word, name));
}
