using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>
/// Formats commands that the user can paste into a shell: quoted, with the name that started this program and the user's connection
/// options.
/// </summary>
internal sealed partial class CommandText
{
    private const string ServerOption = "--server";

    /// <summary>The options needed to reach the same cluster. The token is omitted because it is a secret.</summary>
    private static readonly string[] ConnectionOptions = [ServerOption, "--cluster-id", "--ca", "--client-cert", "--client-key"];

    private readonly string _program;
    private readonly Command? _root;
    private readonly string _connection;

    /// <param name="program">The name by which this program was started.</param>
    /// <param name="parsed">The command line, or null if it is invalid.</param>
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

    /// <summary>Formats a command and its arguments.</summary>
    public string Of(params IEnumerable<string> words) => $"{_program} {string.Join(' ', words.Select(Quote))}{_connection}";

    /// <summary>Adds the program name and connection options to the commands in a message, such as <c>`akkakv status`</c>.</summary>
    public string Complete(string message) => Commands().Replace(message, match =>
    {
        var words = match.Groups["words"].Value;
        return $"`{_program}{words}{(TakesServer(words) ? _connection : "")}`";
    });

    /// <summary>Quotes an argument for this platform's shell.</summary>
    public static string Quote(string word) => ShellQuoting.ForThisPlatform(word);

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
