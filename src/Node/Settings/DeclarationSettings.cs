using System.Collections.Immutable;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reads declarations, which are written like the arguments of <c>akkakv cluster</c>.</summary>
internal static class DeclarationSettings
{
    public const string Key = "akkakv.cluster.declarations";

    private const string Forms = "Write 'rule PREFIX POLICY', 'feed PREFIX TIME [--max-size SIZE]' or 'index NAME PREFIX PATH'.";

    public static ImmutableArray<Declaration> Read(SettingsReader read)
    {
        List<Declaration> declarations = [];
        foreach (var text in read.List(Key, "\"rule lock/ strong\""))
        {
            try
            {
                var declaration = Parse(text);
                declarations.Add(declaration.Validate() is { } invalid ? throw new FormatException(invalid) : declaration);
            }
            catch (FormatException error)
            {
                read.Fail(Key, $"contains \"{text}\". {error.Message.TrimEnd('.')}");
            }
        }

        if (Declaration.Validate(declarations) is { } problem) read.Fail(Key, $"is invalid. {problem.TrimEnd('.')}");
        return [.. declarations.Distinct()];
    }

    /// <exception cref="FormatException">The text is not a declaration.</exception>
    public static Declaration Parse(string text) => WordsOf(text) switch
    {
        ["rule", var prefix, var name] => ConflictPolicies.TryParse(name, out var policy)
            ? new RuleDeclaration(prefix, policy)
            : throw new FormatException($"The policy must be {ConflictPolicies.Choice}."),
        ["feed", var prefix, var time] => new FeedDeclaration(prefix, RetentionOf(time), null),
        ["feed", var prefix, var time, "--max-size", var size] => Quantity.TryBytes(size, out var bytes)
            ? new FeedDeclaration(prefix, RetentionOf(time), bytes)
            : throw new FormatException($"'{size}' is not a size like 500MB or 4GiB."),
        ["index", var name, var prefix, var path] => new IndexDeclaration(name, prefix, FieldPath.Parse(path)),
        _ => throw new FormatException(Forms),
    };

    private static TimeSpan RetentionOf(string text) => Quantity.TryDuration(text, out var time) && !char.IsAsciiDigit(text[^1])
        ? time
        : throw new FormatException($"'{text}' is not a duration like 30m, 24h or 7d.");

    /// <summary>Splits at white space outside of single or double quotes, and removes the quotes.</summary>
    private static List<string> WordsOf(string text)
    {
        List<string> words = [];
        StringBuilder? word = null;
        char? quote = null;
        foreach (var character in text + ' ')
        {
            if (quote is null && char.IsWhiteSpace(character))
            {
                if (word is not null) words.Add(word.ToString());
                word = null;
                continue;
            }

            word ??= new StringBuilder();
            if (character == quote) quote = null;
            else if (quote is null && character is '\'' or '"') quote = character;
            else word.Append(character);
        }

        return quote is null ? words : throw new FormatException("A quote is not closed.");
    }
}
