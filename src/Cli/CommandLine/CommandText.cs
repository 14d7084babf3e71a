using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;

namespace AkkaKv.Cli;

/// <summary>
/// Writes commands so that they can be pasted: under the name by which this program was started, with the servers that the user has named, and quoted
/// for a shell.
/// </summary>
internal sealed partial class CommandText
{
    private const string ServerOption = "--server";

    /// <summary>What a command needs to reach the same cluster. A token is a secret, and does not belong on a screen.</summary>
    private static readonly string[] ConnectionOptions = [ServerOption, "--ca", "--client-cert", "--client-key"];

    private readonly string _program;
    private readonly Command? _root;
    private readonly string _connection;

    /// <param name="program">The name by which this program was started.</param>
    /// <param name="parsed">The command line; null if it is wrong.</param>
    public CommandText(string program, ParseResult? parsed)
    {
        _program = program;
        _root = parsed?.RootCommandResult.Command;
        _connection = string.Concat(parsed?.CommandResult.Command.Options
            .Where(option => ConnectionOptions.Contains(option.Name))
            .Select(parsed.GetResult)
            .OfType<OptionResult>()
            .Where(given => !given.Implicit)
            .SelectMany(given => given.Tokens.Select(token =>
                $" {given.IdentifierToken?.Value ?? given.Option.Name} {Quote(ArgumentSecrets.Mask(token.Value))}"))
            ?? []);
    }

    /// <summary>A command with its words, as text to paste.</summary>
    public string Of(params IEnumerable<string> words) => $"{_program} {string.Join(' ', words.Select(Quote))}{_connection}";

    /// <summary>Completes the commands in a message, which stand in backticks, as in <c>`akkakv status`</c>.</summary>
    public string Complete(string message) => Commands().Replace(message, match =>
    {
        var words = match.Groups["words"].Value;
        return $"`{_program}{words}{(TakesServer(words) ? _connection : "")}`";
    });

    /// <summary>Quotes an argument for this platform's shell.</summary>
    public static string Quote(string word) => OperatingSystem.IsWindows() ? ShellQuoting.ForWindows(word) : ShellQuoting.ForPosix(word);

    private bool TakesServer(string words)
    {
        var command = _root;
        foreach (var word in words.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            if (word is ServerOption or "--help") return false;
            command = command?.Subcommands.FirstOrDefault(inner => inner.Name == word) ?? command;
        }

        return command?.Options.Any(option => option.Name == ServerOption) == true;
    }

    [GeneratedRegex("`akkakv(?<words>( [^`]*)?)`")]
    private static partial Regex Commands();
}
