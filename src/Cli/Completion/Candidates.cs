using System.CommandLine;
using System.CommandLine.Parsing;

namespace AkkaKv.Cli;

/// <summary>Finds the words that can complete a command line.</summary>
internal static class Candidates
{
    /// <summary>Tells the shell to use its own file name completion.</summary>
    public static readonly Candidate Files = new("<files>");

    /// <summary>The placeholders of options and arguments that take a path.</summary>
    private static readonly string[] FileNames = ["FILE", "DIR"];

    /// <param name="root">The program with its commands.</param>
    /// <param name="words">The words after the program name. The last one is being completed and may be empty.</param>
    public static IReadOnlyList<Candidate> For(RootCommand root, IReadOnlyList<string> words)
    {
        var (before, prefix) = (words.SkipLast(1).ToList(), words.Count == 0 ? "" : words[^1]);
        if (prefix.StartsWith("--", StringComparison.Ordinal) && prefix.IndexOf('=', StringComparison.Ordinal) is > 0 and var end)
        {
            var option = prefix[..end];
            var values = For(root, [.. before, option, prefix[(end + 1)..]]);
            return [.. values.Select(value => value == Files ? value : value with { Word = $"{option}={value.Word}" })];
        }

        var candidates = After(root.Parse(before), before.LastOrDefault(), prefix);
        return [.. candidates.Where(candidate => candidate == Files || candidate.Word.StartsWith(prefix, StringComparison.Ordinal))];
    }

    /// <summary>Returns the possible next words: a pending option's value, an option, a subcommand or an argument.</summary>
    private static IEnumerable<Candidate> After(ParseResult parsed, string? last, string prefix)
    {
        var command = parsed.CommandResult.Command;
        var options = command.Options.Where(option => !option.Hidden).ToList();
        if (options.Find(option => option.Arity.MinimumNumberOfValues > 0 && option.Aliases.Append(option.Name).Contains(last)) is { } open)
            return ValuesOf(open, open.HelpName, parsed);
        if (prefix.StartsWith('-'))
        {
            return options.Where(option => TakesMore(parsed.GetResult(option), option.Arity))
                .Select(option => new Candidate(option.Name, Brief(option.Description)));
        }
        if (command.Subcommands.Count > 0)
            return command.Subcommands.Where(inner => !inner.Hidden).Select(inner => new Candidate(inner.Name, Brief(inner.Description)));
        var next = command.Arguments.FirstOrDefault(argument => TakesMore(parsed.GetResult(argument), argument.Arity));
        return next is null ? [] : ValuesOf(next, next.Name, parsed);
    }

    /// <summary>False once an option or argument has all the values that it takes.</summary>
    private static bool TakesMore(SymbolResult? given, ArgumentArity arity) =>
        given is null or OptionResult { Implicit: true }
        || (arity.MaximumNumberOfValues > 0 && given.Tokens.Count < arity.MaximumNumberOfValues);

    private static IEnumerable<Candidate> ValuesOf(Symbol symbol, string? name, ParseResult parsed) =>
        name is not null && FileNames.Contains(name)
            ? [Files]
            : symbol.GetCompletions(parsed.GetCompletionContext())
                .Select(item => new Candidate(item.InsertText ?? item.Label, Brief(item.Detail)));

    /// <summary>Returns the first clause, without its closing punctuation.</summary>
    private static string Brief(string? description)
    {
        var text = description ?? "";
        var end = text.IndexOfAny(['.', ';', ':', '[', '\n']);
        return (end < 0 ? text : text[..end]).Trim();
    }
}
